package service

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

func TestGraceIsSharedBetweenRequestsAndClose(t *testing.T) {
	t.Parallel()
	for given, want := range map[string][2]time.Duration{
		"":    {2 * time.Second, 25 * time.Second},
		"30s": {5 * time.Second, 25 * time.Second},
		"6s":  {time.Second, 5 * time.Second},
	} {
		requests, closing, err := shareGrace(given)
		if got := [2]time.Duration{requests, closing}; got != want || err != nil {
			t.Errorf("%q: got %v, %v, want %v", given, got, err, want)
		}
	}
}

func TestStoreThatTheProgramNamesMustExistOutsideDevelopment(t *testing.T) {
	t.Setenv("SHEAF_CONFIG", "")
	const local, public = "127.0.0.1:8080", ":8080"
	volume := filepath.Join(t.TempDir(), "votes")
	insists := backend.Disk("data")
	insists.MustExist = true
	for name, c := range map[string]struct {
		state              backend.Config
		routes, firstStart string
		want               bool
	}{
		"a volume":                 {backend.Disk(volume), local, "", true},
		"a volume at first":        {backend.Disk(volume), public, "true", false},
		"a bucket":                 {backend.ObjectStore("s3://bucket/votes", "a"), local, "", true},
		"a public relative folder": {backend.Disk("data"), public, "", true},
		"a local relative folder":  {backend.Disk("data"), local, "", false},
		"the same with MustExist":  {insists, local, "", true},
		"a temporary folder":       {backend.Disk(filepath.Join(os.TempDir(), "votes")), local, "", false},
		"no store":                 {backend.Config{}, local, "", false},
	} {
		t.Setenv("SHEAF_FIRST_START", c.firstStart)
		got, err := chooseStore("votes", c.state, address{"SHEAF_HTTP", c.routes})
		if got.MustExist != c.want || err != nil {
			t.Errorf("%s: got MustExist %t (%v), want %t", name, got.MustExist, err, c.want)
		}
	}
}
