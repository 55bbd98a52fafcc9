//go:build slow

package operating_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/monitor"
)

var votes = sheaf.App[string, string, int]{
	Name:  "votes",
	KeyOf: func(name string) string { return name },
	Update: func(t *sheaf.Turn, votes *int, _ string) error {
		*votes++
		sheaf.Answer(t, *votes)
		return nil
	},
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func Example_journal() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "votes")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()

	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Disk(dir)}, votes)
	must(err)
	for range 2 {
		count, err := sheaf.Ask[int](ctx, in, "ann") // returns once the vote is on the disk
		must(err)
		fmt.Println("ann has", count)
	}
	must(in.Close(ctx))
	// Output:
	// ann has 1
	// ann has 2
}

func Example_tables() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "votes")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()

	state := backend.Disk(dir + "/state")
	state.Memory = 64 << 20
	state.CacheDir = dir + "/cache"
	for range 2 { // the second start finds ann on the disk
		in, err := sheaf.Open(ctx, sheaf.Config{State: state}, votes)
		must(err)
		count, err := sheaf.Ask[int](ctx, in, "ann")
		must(err)
		fmt.Println("ann has", count)
		must(in.Close(ctx))
	}
	// Output:
	// ann has 1
	// ann has 2
}

func Example_backup() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "votes")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	state, backups := backend.Disk(dir+"/state"), backend.Local(dir+"/backups")

	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, votes)
	must(err)
	_, err = sheaf.Ask[int](ctx, in, "ann")
	must(err)
	backup, err := sheaf.Backup(ctx, state, backups, sheaf.BackupOptions{Keep: 7})
	must(err)
	_, err = sheaf.Ask[int](ctx, in, "ann") // this vote is not in the backup
	must(err)
	must(in.Close(ctx))

	restored := backend.Disk(dir + "/restored")
	_, err = sheaf.Restore(ctx, backups, restored, backup.Number)
	must(err)
	in, err = sheaf.Open(ctx, sheaf.Config{State: restored}, votes)
	must(err)
	count, _, err := in.Get(ctx, "ann")
	must(err)
	fmt.Println("ann has", count)
	must(in.Close(ctx))
	// Output: ann has 1
}

func Example_continuousBackup() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "votes")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	disk, otherDisk := dir+"/disk", dir+"/other"

	state := backend.Disk(disk + "/votes")
	state.Backup = otherDisk + "/votes" // or a URL, such as "s3://backups/votes"
	state.RestoreIfEmpty = true
	for range 2 {
		in, err := sheaf.Open(ctx, sheaf.Config{State: state}, votes)
		must(err)
		count, err := sheaf.Ask[int](ctx, in, "ann")
		must(err)
		fmt.Println("ann has", count)
		must(in.Close(ctx))
		must(os.RemoveAll(disk))
	}
	// Output:
	// ann has 1
	// ann has 2
}

func Example_monitor() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, votes)
	must(err)
	mux := http.NewServeMux()
	mux.Handle("/sheaf/", monitor.Handler(in, monitor.Options{}))

	probe := func() int {
		response := httptest.NewRecorder()
		mux.ServeHTTP(response, httptest.NewRequestWithContext(ctx, "GET", "/sheaf/healthz", nil))
		return response.Code
	}
	fmt.Println("running:", probe())
	must(in.Close(ctx))
	fmt.Println("closed:", probe())
	// Output:
	// running: 200
	// closed: 503
}
