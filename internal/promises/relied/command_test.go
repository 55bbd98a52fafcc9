package relied

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// operator has the sheaf command, and a folder with two backups of a small store.
type operator struct{ tool, backups string }

func (o operator) run(t *testing.T, args ...string) (string, error) {
	out, err := exec.CommandContext(t.Context(), o.tool, args...).Output()
	return string(out), err
}

func TestScriptsOfAnOperatorKeepWorking(t *testing.T) {
	slowtest.Mark(t, "it builds the sheaf command")
	o := operator{tool: filepath.Join(t.TempDir(), "sheaf"), backups: t.TempDir()}
	build := exec.CommandContext(t.Context(), "go", "build", "-o", o.tool, "github.com/sheaf-go/sheaf/cmd/sheaf")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cfg := onDisk(t.TempDir())
	for range 2 {
		in := open(t, cfg, newApp(entity.Applies[replace]()))
		must(t, entity.Tell(t.Context(), in, "17", replace{200_000}))
		must(t, in.Erase(t.Context()))
		must(t, in.Close(t.Context()))
		_, err := sheaf.Backup(t.Context(), cfg.State, backend.Local(o.backups), sheaf.BackupOptions{Keep: 7})
		must(t, err)
	}

	t.Run("the times of the listing are those of RFC 3339", o.readTimes)
	t.Run("the end of today names its last backup", o.restoreToday)
	t.Run("verify finds damage in any object of an older backup", o.verifyDamage)
	t.Run("version and a dry finalize give JSON", func(t *testing.T) {
		for _, args := range [][]string{{"version"}, {"finalize", "--dry-run", "--state", cfg.State.Path}} {
			out, err := o.run(t, append(args, "--json")...)
			must(t, err)
			want(t, args[0]+" gives JSON", json.Valid([]byte(out)), true)
		}
	})
}

// readTimes is a health check, which fails if the newest backup is old.
func (o operator) readTimes(t *testing.T) {
	out, err := o.run(t, "backups", "--state", o.backups)
	must(t, err)
	found := regexp.MustCompile(`as of (\S+),`).FindAllStringSubmatch(out, -1)
	want(t, "the backups", len(found), 2)
	for _, match := range found {
		at, err := time.Parse(time.RFC3339, match[1])
		must(t, err)
		wantAtMost(t, "the age", time.Since(at).Abs(), time.Hour)
	}
}

// restoreToday is a script that takes a date, and restores the last backup up to the end of that day.
func (o operator) restoreToday(t *testing.T) {
	endOfDay := time.Now().UTC().Add(time.Hour).Format(time.DateOnly) + "T23:59:59Z" // never within a minute
	cfg := onDisk(t.TempDir())
	_, err := o.run(t, "restore", "--from", o.backups, "--state", cfg.State.Path, "--time", endOfDay)
	must(t, err)
	want(t, "the entities", len(scanAll(t, open(t, cfg, newApp(entity.Applies[replace]())))), 1)
}

func (o operator) verifyDamage(t *testing.T) {
	damaged := 0
	must(t, filepath.WalkDir(o.backups, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil || len(data) < 100 || strings.Contains(path, ".sheaf") { // no part of a backup
			return err
		}
		damaged++
		data[len(data)/2] ^= 1
		must(t, os.WriteFile(path, data, 0o600))
		_, err = o.run(t, "backups", "--state", o.backups, "--verify")
		want(t, "verify fails for "+path, err != nil, true)
		data[len(data)/2] ^= 1
		return os.WriteFile(path, data, 0o600)
	}))
	want(t, "each backup has had an object to damage", damaged >= 2, true)
	_, err := o.run(t, "backups", "--state", o.backups, "--verify")
	must(t, err)
}
