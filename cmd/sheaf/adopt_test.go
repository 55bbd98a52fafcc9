package main_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// TestAdoptedCopyBelongsToItsCluster opens the copy without a cluster's name: such an instance belongs to the cluster named sheaf.
func TestAdoptedCopyBelongsToItsCluster(t *testing.T) {
	t.Parallel()
	state, copied := makeState(t, counter[string](), "ann"), filepath.Join(t.TempDir(), "a copy")
	if err := os.CopyFS(copied, os.DirFS(state)); err != nil {
		t.Fatal(err)
	}
	call(t, "adopt", "--state", copied+"/nothing", "--cluster", "staging").want(t, 1, "nothing")
	call(t, "adopt", "--state", copied, "--cluster", "staging").want(t, 0)
	config := sheaf.Config{State: backend.Local(copied)}
	if _, err := sheaf.Open(t.Context(), config, counter[string]()); err == nil || !strings.Contains(err.Error(), "staging") {
		t.Errorf("open as a member of another cluster: got %v, want an error that names staging", err)
	}
	call(t, "adopt", "--state", copied, "--cluster", "sheaf").want(t, 0)
	in, err := sheaf.Open(t.Context(), config, counter[string]())
	if err != nil {
		t.Fatal(err)
	}
	if err := in.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	call(t, "verify", "--state", copied).want(t, 0)
}
