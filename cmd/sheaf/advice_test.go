package main_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

func TestAdviceForARenamedCluster(t *testing.T) {
	t.Parallel()
	url, err := cli.URL(makeState(t, counter[string](), "ann"))
	if err != nil {
		t.Fatal(err)
	}
	config := sheaf.Config{State: backend.ObjectStore(url, "a")}
	config.State.Cluster.Name = "staging"
	if _, err = sheaf.Open(t.Context(), config, counter[string]()); err == nil {
		t.Fatal("got no error")
	}
	_, command, _ := strings.Cut(strings.ReplaceAll(err.Error(), `"`, ""), "run sheaf ")
	call(t, append(strings.Fields(command), "--state", url)...).want(t, 0)
	in, err := sheaf.Open(t.Context(), config, counter[string]())
	if err != nil {
		t.Fatal(err)
	}
	if n, _, err := in.Get(t.Context(), "ann"); n != 1 || err != nil {
		t.Errorf("got %d, %v, want the state", n, err)
	}
	if err := in.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAdviceForAMissingDriverFitsACommand(t *testing.T) {
	t.Parallel()
	var notes strings.Builder
	cli.Program{Bare: func(cli.Streams) error { return &backend.DriverError{Scheme: "s3"} }}.Run(nil, cli.Streams{Notes: &notes})
	if !strings.Contains(notes.String(), "-tags cloud") {
		t.Errorf("got %q, want the tag that links the drivers", &notes)
	}
}
