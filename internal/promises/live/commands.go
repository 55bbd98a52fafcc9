package live

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/monitor"
)

// Where the stores are that the commands work on, from the root of the module.
const (
	releasedStores = "internal/promises/stores/testdata"
	storeOfFormat1 = "cmd/sheaf/testdata/format1.zip"
)

// archives returns the recorded stores, by the folder into which each is unpacked.
func archives() map[string]string {
	return map[string]string{
		"bank":     "v0.2.0/bank.zip",
		"elastic":  "v0.2.0/elastic.zip",
		"feed":     "v0.2.0/feed.zip",
		"process":  "v0.2.0/process.zip",
		"static":   "v0.2.0/static.zip",
		"entities": "v0.3.0/entities-tables.zip",
		"journal":  "v0.3.0/meters-journal.zip",
		"sagas":    "v0.4.0/sagas-tables.zip",
		"club":     "v0.5.0/club-memory.zip",
		"workshop": "v0.6.0/workshop-memory.zip",
		"depot":    "v0.7.0/depot-memory.zip",
	}
}

// commandLines returns the command lines whose output is listed, in the order in which they run. They
// run in a folder with the [archives], and the store of format 1 in "old". "> FILE" saves the output.
func commandLines() []string {
	return []string{
		"sheaf version --json",
		"sheaf inspect --json --state bank/store",
		"sheaf inspect --json --state elastic/store",
		"sheaf inspect --json --state feed/first",
		"sheaf inspect --json --state feed/second",
		"sheaf verify --json --state bank/store",
		"sheaf export --state process/store",
		"sheaf export --raw --state bank/store > raw",
		"sheaf import --json --from raw --state imported",
		"sheaf get --json --state process/store account-05",
		"sheaf diff --json --state process/store --pin early --other-pin late",
		"sheaf backup --json --state bank/store --to bank/backups --keep 1",
		"sheaf backups --json --state bank/backups",
		"sheaf restore --json --from bank/backups --state restored",
		"sheaf backup --json --state feed/first --to feed/backups",
		"sheaf restore --json --from feed/backups --state feed/restored",
		"sheaf fork --json --state process/store --to forked",
		"sheaf rescale --json --state forked --vnodes 3",
		"sheaf adopt --json --state elastic/store --cluster sheaf",
		"sheaf upgrade --json --state old --to upgraded",
		"sheaf pin --json --state process/store --name now",
		"sheaf unpin --json --state process/store --name now",
		"sheaf skip-output --json --state bank/store --name receipts --epoch 5 --message 1",
		"sheaf resend-output --json --state bank/store --name receipts --epoch 1",
		"sheaf skip-event --json --state process/store --source orders --position 1000",
		"sheaf inspect --json --state process/store",
		"sheaf inspect --json --state bank/store",
		"sheaf reopen-source --json --state process/store --source opening",
		"sheaf forget-source --json --state process/store --source opening",
		"sheaf forget-source --json --state bank/store --source sheaf:sent",
		"sheaf set-time-back --json --state process/store --to 1999-01-01T00:00:00Z",
		"sheaf drop-output --json --state process/store --name notices",
		"sheaf rollback --json --state static/store --pin early",
		"sheaf gc --json --state process/store --retain 2",
		"sheaf inspect --json --state entities/store",
		"sheaf pause-calls --json --state entities/store --raise-format",
		"sheaf resume-calls --json --state entities/store --type Cart.charge",
		"sheaf fail-pending --json --state entities/store --key Cart/timers --id 3 --wait 0s",
		"sheaf drop-pending --json --state entities/store --key Cart/timers --id 2 --wait 0s",
		"sheaf pending --json --state entities/store --oldest 20",
		"sheaf fork --json --state entities/store --to entities-forked",
		"sheaf inspect --json --state journal/store",
		"sheaf verify --json --state journal/store",
		"sheaf drop-journal --json --state journal/store",
		"sheaf heal --json --state sagas/store --from sagas/backups",
		"sheaf inspect --json --state sagas/store",
		"sheaf pending --json --state sagas/store --oldest 100",
		"sheaf pending --list --json --state sagas/store",
		"sheaf restore --json --from sagas/backups --state sagas/restored --pause-calls",
		"sheaf fork --json --state sagas/store --to sagas/forked",
		"sheaf pin --json --state entities/store --name now",
		"sheaf rollback --json --state entities/store --pin now --pause-calls",
		"sheaf send --json --dry-run events",
		"sheaf inspect --json --state club/store",
		"sheaf pending --json --state club/store --oldest 100",
		"sheaf pending --list --json --state club/store",
		"sheaf erase --json --state club/store --dry-run",
		"sheaf restore --json --from club/backups --state club/restored",
		"sheaf erase --json --state club/store --cancel",
		"sheaf inspect --json --state workshop/store",
		"sheaf pending --json --state workshop/store --oldest 100",
		"sheaf pending --list --json --state workshop/store",
		"sheaf export --raw --state workshop/store",
	}
}

// linesOfTheDepot returns the command lines for rows, postponed commands and a continuous backup. They
// run after the [commandLines].
func linesOfTheDepot() []string {
	return []string{
		"sheaf inspect --json --state depot/store",
		"sheaf pending --json --state depot/store --oldest 1000",
		"sheaf pending --list --json --state depot/store",
		"sheaf export --state depot/store",
		"sheaf export --raw --state depot/store",
		"sheaf get --json --state depot/store Bench/hall",
		"sheaf get --json --state depot/store --collection arrivals --from 50 --rows 2 Bench/hall",
		"sheaf diff --json --state depot/store --pin early",
		"sheaf backups --json --state depot/backups",
		"sheaf restore --json --from depot/backups --state depot/restored --time 2000-01-01T00:00:05Z",
		"sheaf probe --json --state depot",
	}
}

// CommandJSON builds the programs, runs each command that prints JSON, and lists the fields of its output.
func CommandJSON(ctx context.Context) (_ surface.Facts, err error) {
	dir, err := os.MkdirTemp("", "sheaf-promises-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	sh := shell{surface.Facts{}, dir}
	if err := errors.Join(surface.Build(ctx, dir, "sheaf"), surface.Build(ctx, dir, "demo"), sh.copyStores()); err != nil {
		return nil, err
	}
	for _, line := range append(commandLines(), linesOfTheDepot()...) {
		if err := sh.add(ctx, line, nil); err != nil {
			return nil, err
		}
	}
	if err := sh.addAbortPending(ctx); err != nil {
		return nil, err
	}
	for range 2 { // the second run says where it has resumed
		if err := sh.add(ctx, "demo run --json --state flights", []string{"cut", "resumed_from", "resumed_from.cut"}); err != nil {
			return nil, err
		}
	}
	err = withStuckSaga(ctx, func(app stuckSaga) error {
		return errors.Join(sh.addLinesOfOperators(ctx, app), sh.addLinesOfSignals(ctx, app))
	})
	if err != nil {
		return nil, err
	}
	return sh.facts, withInstance(ctx, func(in *instance) error {
		server := httptest.NewServer(monitor.Handler(in, monitor.Options{}))
		defer server.Close()
		events := httptest.NewServer(web.Events(in, web.Config[deposit]{}))
		defer events.Close()
		return errors.Join(
			sh.add(ctx, "sheaf status --json "+server.URL, statusFields()),
			sh.add(ctx, "sheaf send --json --url "+events.URL+" events", nil))
	})
}

// shell runs the programs in a folder that also holds them.
type shell struct {
	facts surface.Facts
	dir   string
}

func (s shell) copyStores() error {
	for folder, archive := range archives() {
		err := releasetest.Unpack(filepath.Join(releasedStores, archive), filepath.Join(s.dir, folder))
		if err != nil {
			return err
		}
	}
	return errors.Join(
		releasetest.Unpack(storeOfFormat1, filepath.Join(s.dir, "old")),
		damageSegments(filepath.Join(s.dir, "sagas", "store")),
		os.WriteFile(filepath.Join(s.dir, "events"), []byte(`{"account":"bob","cents":-1}`), 0o666),
	)
}

// damageSegments gives sheaf heal something to do: it empties the segments of a store that its
// backup also has.
func damageSegments(store string) error {
	copies := os.DirFS(filepath.Join(store, "..", "backups", "data"))
	names, err := fs.Glob(copies, "segment/*/*.0")
	for _, name := range names {
		err = errors.Join(err, os.Truncate(filepath.Join(store, strings.TrimSuffix(name, ".0")), 0))
	}
	return err
}

// add runs a command line, and adds the fields of its output under the name of the command.
func (s shell) add(ctx context.Context, line string, within []string) error {
	// The instance of withInstance has a problem, and refuses the event that it is sent.
	exitCodes := map[string]int{"status": 3, "send": 1}
	line, file, saves := strings.Cut(line, " > ")
	words := strings.Fields(line)
	var notes strings.Builder
	cmd := exec.CommandContext(ctx, filepath.Join(s.dir, words[0]), words[1:]...)
	cmd.Dir, cmd.Stderr = s.dir, &notes
	out, err := cmd.Output()
	if err != nil && cmd.ProcessState.ExitCode() != exitCodes[words[1]] {
		return fmt.Errorf("run %s: %w\n%s", line, err, &notes)
	}
	if saves {
		if err := os.WriteFile(filepath.Join(s.dir, file), out, 0o666); err != nil {
			return err
		}
	}
	command := strings.Join(words[:2], " ")
	if words[2] == "--raw" || words[2] == "--list" || words[2] == "--kind" {
		command += " " + words[2]
	}
	return shape{s.facts, "json " + command, within}.addAll(out)
}
