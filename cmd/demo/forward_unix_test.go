//go:build unix

package main_test

import (
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/cmd/demo/internal/cluster"
)

func TestForwardedNodesEndWhenAllIsCounted(t *testing.T) {
	t.Parallel()
	input, state := inputOf(t, 2000), filepath.Join(t.TempDir(), "state")
	configs, err := cluster.StaticConfigs(t.Context(), fileURL(t), 2)
	if err != nil {
		t.Fatal(err)
	}
	node := func(place int) *process {
		path, err := cluster.WriteConfig(t.TempDir(), configs[place])
		if err != nil {
			t.Fatal(err)
		}
		return launch(t, "node", "--config", path, "--state", state, "--input", input, "--sources", "3", "--epoch", "50ms", "--report", "1ms", "--json")
	}
	for _, p := range []*process{node(0), node(1)} {
		wantPrinted(t, p.end(), input, 3)
		if status, _ := p.now(); status.Member.Instance == "" {
			t.Errorf("demo %q: got no status", p.Cmd.Args)
		}
	}
	wantPrinted(t, node(1).end(), input, 3) // it does not wait for the other member
	call("verify", "--state", state).want(t, 0)
}
