package backend_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

// TestAdviceForAURL writes what the error says, and must arrive at the place that was meant.
func TestAdviceForAURL(t *testing.T) {
	for _, c := range []struct{ wrong, kept, prefix, dir string }{
		{wrong: "s3://b/x//y", kept: "s3://b", prefix: "x/y"},
		{wrong: "s3://b/x/./50%25%3F", kept: "s3://b", prefix: "x/50%?"},
		{wrong: "s3:///", prefix: "prefix"},
		{wrong: "file://var/a%23b", dir: "/var/a#b"},
		{wrong: "file://./state", dir: "/directory"},
		{wrong: "file://", dir: "/directory"},
	} {
		_, err := backend.ParseURL(c.wrong)
		if err == nil {
			t.Fatalf("%s: got no error", c.wrong)
		}
		_, advice, _ := strings.Cut(err.Error(), ": write ")
		if u, next := backend.ParseURL(c.kept + advice); next != nil || u.Prefix != c.prefix || filepath.ToSlash(u.Dir) != c.dir {
			t.Errorf("%v: that gives %+v, %v", err, u, next)
		}
	}
}

// TestAdviceForAConfig changes a file as its error says.
func TestAdviceForAConfig(t *testing.T) {
	const member = "state.backend='object_store'; state.url='mem://'; state.instance_id='a'; "
	const elastic = member + "state.discovery='dynamic'; "
	const tls = "cluster.tls.cert='c'; cluster.tls.key='k'; cluster.tls.ca='a'; "
	for _, c := range []struct{ kept, dropped, advice, added string }{
		{"state.backend='local'", "", "set it", "state.path='d'"},
		{"state.path='d'", "", `set it to "local" with state.path`, "state.backend='local'"},
		{"state.path='d'", "state.backend='in_process'", `set state.backend = "local"`, "state.backend='local'"},
		{"state.epoch='1s'", "", `or to "in_process"`, "state.backend='in_process'"},
		{"state.backend='in_process'", "state.vnode_capacity=70000", "leave the key out", ""},
		{"state.backend='local'", "state.path='s3://b'", "give a directory", "state.path='d'"},
		{member + "cluster.weight=2", "", `set state.discovery = "dynamic"`, "state.discovery='dynamic'"},
		{member, "cluster.weight=2", "remove it", ""},
		{member, "state.seed_peers=['127.0.0.1:1']", "instance_id before it", "state.seed_peers=['b=127.0.0.1:1']"},
		{elastic, "state.seed_peers=['b=127.0.0.1:1']", "leave the id out", "state.seed_peers=['127.0.0.1:1']"},
		{member + "state.seed_peers=['a=127.0.0.1:1']", "", `set cluster.advertise = "127.0.0.1:1"`, "cluster.advertise='127.0.0.1:1'"},
		{member + "cluster.listen=':1'", "", "set cert, key and ca", tls},
		{member + "cluster.listen=':1'", "", "cluster.insecure = true", "cluster.insecure=true"},
		{member + tls, "cluster.tls.name='a.svc'", "write {id}", "cluster.tls.name='{id}.svc'"},
		{elastic + "cluster.gossip.listen='10.0.0.1:1'", "", "needs a key", "cluster.gossip.key_file='k'"},
		{elastic + tls + "cluster.listen=':1'", "", "cluster.advertise", "cluster.advertise='a:1'"},
		{member + "cluster.limits.message='128MiB'", "", "raise in_flight", "cluster.limits.in_flight='128MiB'"},
	} {
		with := func(lines string) error {
			_, err := backend.Parse([]byte(strings.ReplaceAll(c.kept+";"+lines, ";", "\n")))
			return err
		}
		if before, after := with(c.dropped), with(c.added); before == nil || !strings.Contains(before.Error(), c.advice) || after != nil {
			t.Errorf("%+v: got %v, and then %v", c, before, after)
		}
	}
}
