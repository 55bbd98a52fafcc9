package cluster

import (
	"io"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

func TestRefusalsBarTheSmallerSide(t *testing.T) {
	tls := &remote.RefusedError{Kind: refusalkind.TLS}
	dials := map[rune][]error{
		'+': {tls, nil},                  // this instance, or connected to it
		'-': {tls, io.EOF},               // refuses, though one reason got lost
		'x': {tls, syscall.ECONNREFUSED}, // has died
		'?': { // another process has its address
			&remote.RefusedError{Kind: refusalkind.Instance}, &remote.RefusedError{Kind: refusalkind.Protocol},
			&remote.RefusedError{Kind: refusalkind.ByCheck, Reason: "the peer says: " + errStarting.Error()},
		},
	}
	for members, barred := range map[string]bool{ // the first one coordinates
		"-": true, "x-x": true, "+--": true, "-+": true, "-++": false, "+-": false, "x+-": false, "xxx": false, "??": false,
	} {
		r, rec, with, now := refusals{}, &ledger.Record{}, map[string]bool{}, time.Now()
		for i, sign := range members {
			m := vnode.Member{Instance: strconv.Itoa(i)}
			rec.Assignment.Members, with[m.Instance] = append(rec.Assignment.Members, m), sign == '+'
			for _, err := range dials[sign] {
				r.dialed(m, err, now)
			}
		}
		rec.Coordinator = rec.Assignment.Members[0]
		if err := r.outvote(rec, func(id string) bool { return with[id] }, now); (err != nil) != barred {
			t.Errorf("members %s: got %v, want barred: %v", members, err, barred)
		}
	}
}
