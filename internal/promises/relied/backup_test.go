package relied

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// host is a program on a disk, with a continuous backup in a bucket.
type host struct {
	*instance
	disk string
	line *backendtest.Faults // its way to the bucket
}

func backedUp(disk, location string) sheaf.Config {
	cfg := onDisk(disk)
	cfg.State.Backup = location
	cfg.State.RestoreIfEmpty = true
	cfg.Log = quietLog()
	return cfg
}

func backupApp() application {
	app := newApp(entity.Applies[replace](), entity.Applies[act](), bank(entity.CallLimits{}, decline))
	app.Outputs = append(app.Outputs, receipts.To(&sheaftest.Sink[string]{}))
	return app
}

func tryHost(t *testing.T, disk string, bucket backend.Objects, deadline time.Duration) (host, error) {
	h := host{disk: disk, line: backendtest.NewFaults(bucket, 1)}
	ctx := storehook.WithBackup(within(t, deadline), h.line)
	var err error
	h.instance, err = sheaf.Open(ctx, backedUp(disk, "/bucket"), backupApp())
	if err == nil {
		t.Cleanup(h.crash)
	}
	return h, err
}

// startHost has the deadline of the manual.
func startHost(t *testing.T, disk string, bucket backend.Objects) host {
	t.Helper()
	h, err := tryHost(t, disk, bucket, 5*time.Minute)
	must(t, err)
	return h
}

func (h host) crash() {
	h.line.Crash()
	kill(h.instance)
}

// withOneCent starts a host whose backup has a deposit.
func withOneCent(t *testing.T, bucket backend.Objects) host {
	h := startHost(t, t.TempDir(), bucket)
	must(t, entity.Tell(t.Context(), h.instance, "ann", deposit{1}))
	pass(5 * time.Second)
	return h
}

func restoredCents(t *testing.T, bucket backend.Objects) int {
	return balance(t, startHost(t, t.TempDir(), bucket).instance, "ann")
}

func TestStartOnAnEmptyDiskFollowsACloseAtOnce(t *testing.T) {
	for name, idle := range map[string]bool{"after a deposit": false, "after a run without any": true} {
		bubble(t, name, func(t *testing.T) {
			bucket := newBucket(t)
			h := withOneCent(t, bucket)
			must(t, h.Close(t.Context()))
			if idle {
				must(t, startHost(t, h.disk, bucket).Close(t.Context()))
			}
			next, err := tryHost(t, t.TempDir(), bucket, 2*time.Second)
			must(t, err)
			want(t, "the cents", balance(t, next.instance, "ann"), 1)
		})
	}
}

// The platform stops the old host once the new one is ready. The service takes no write meanwhile.
func TestQuietServiceIsDeployedWithAnOverlap(t *testing.T) {
	opposed(t, "the old host of a busy service would give replies that the new one lacks")
	synctest.Test(t, func(t *testing.T) {
		bucket := newBucket(t)
		old := withOneCent(t, bucket)
		next := startHost(t, t.TempDir(), bucket)
		_ = old.Close(t.Context())
		want(t, "the cents", balance(t, next.instance, "ann"), 1)
	})
}

func TestFirstStartAfterALostDiskSucceedsWithinFiveSeconds(t *testing.T) {
	opposed(t, "a start must find out whether the last writer lives")
	synctest.Test(t, func(t *testing.T) {
		bucket := newBucket(t)
		withOneCent(t, bucket).crash()
		_, err := tryHost(t, t.TempDir(), bucket, 5*time.Second)
		must(t, err)
	})
}

func TestSupervisorGetsAProgramWithAShortDeadlineUpAfterALostDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := newBucket(t)
		withOneCent(t, bucket).crash()
		began := time.Now()
		h, err := tryHost(t, t.TempDir(), bucket, 5*time.Second)
		for err != nil && time.Since(began) < time.Minute {
			pass(time.Second)
			h, err = tryHost(t, t.TempDir(), bucket, 5*time.Second)
		}
		must(t, err)
		want(t, "the cents", balance(t, h.instance, "ann"), 1)
	})
}

// The copy stands for a volume that another machine mounts after a crash.
func TestShortRunAfterACrashBacksItsDepositUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := newBucket(t)
		crashed := withOneCent(t, bucket)
		crashed.crash()
		moved := t.TempDir()
		must(t, os.CopyFS(moved, os.DirFS(crashed.disk)))

		h, err := tryHost(t, moved, bucket, 3*time.Second)
		must(t, err)
		must(t, entity.Tell(t.Context(), h.instance, "ann", deposit{1}))
		must(t, h.Close(within(t, 15*time.Second)))
		want(t, "the cents", restoredCents(t, bucket), 2)
	})
}

// closeBesideDeadBucket returns how long a Close takes, which must say that the backup lacks a deposit.
func closeBesideDeadBucket(ctx context.Context, t *testing.T) time.Duration {
	bucket := newBucket(t)
	h := withOneCent(t, bucket)
	h.line.Add(backendtest.Rule{Hold: true})
	must(t, entity.Tell(t.Context(), h.instance, "ann", deposit{1}))
	began := time.Now()
	want(t, "Close fails", h.Close(ctx) != nil, true)
	took := time.Since(began)
	want(t, "the cents on the disk", balance(t, startHost(t, h.disk, bucket).instance, "ann"), 2)
	return took
}

func TestCloseWithoutADeadlineGivesADeadBucketFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantAtMost(t, "the time of Close", closeBesideDeadBucket(t.Context(), t), 6*time.Second)
	})
}

// The program needs the rest of that context for its other parts.
func TestCloseWithADeadlineGivesADeadBucketFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantAtMost(t, "the time of Close", closeBesideDeadBucket(within(t, 30*time.Second), t), 6*time.Second)
	})
}

func TestIdleProgramWritesNothingAndItsBackupIsNotOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := withOneCent(t, newBucket(t))
		want(t, "the puts", during(h.line, func() { pass(5 * time.Minute) }).Puts(), 0)
		want(t, "the age", h.Status().Backup.Age, 0)

		// Neither a question nor a refusal leaves anything for which the alert could wait.
		_ = entity.Tell(t.Context(), h.instance, "ann", act{})
		_ = entity.Tell(t.Context(), h.instance, "ann", payIn{})
		pass(10 * time.Second)
		want(t, "the age after turns without a change", h.Status().Backup.Age, 0)
	})
}

func TestIdleProgramSendsNoRequest(t *testing.T) {
	opposed(t, "a program that runs must answer a newcomer, to keep its location")
	synctest.Test(t, func(t *testing.T) {
		h := withOneCent(t, newBucket(t))
		want(t, "the requests", len(during(h.line, func() { pass(5 * time.Minute) })), 0)
	})
}

// A job of cron makes one deposit each minute, beside a state of 3 MB. Downloads cost money.
func TestFrequentRunsDownloadLittleOfTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := newBucket(t)
		h := withOneCent(t, bucket)
		must(t, entity.Tell(t.Context(), h.instance, "17", replace{3_000_000}))
		must(t, h.Close(t.Context()))

		requests := during(bucket, func() {
			for range 10 {
				pass(time.Minute)
				h := startHost(t, h.disk, bucket)
				must(t, entity.Tell(t.Context(), h.instance, "ann", deposit{1}))
				pass(3 * time.Second)
				must(t, h.Close(t.Context()))
			}
		})
		wantAtMost(t, "the kB fetched", bytesOf(requests, backendtest.Get)/1000, 2*15_400)
	})
}

// The line breaks at each request in turn, and the platform starts the program again on the same disk.
func TestRestoreThatIsCutOffLeavesNoStoreThatLacksData(t *testing.T) {
	slowtest.Costly(t)
	for requests, isCut := 0, true; isCut && !t.Failed(); requests += 3 {
		bubble(t, fmt.Sprint(requests), func(t *testing.T) {
			bucket := newBucket(t)
			h := withOneCent(t, bucket)
			for i := range 3 {
				must(t, entity.Tell(t.Context(), h.instance, fmt.Sprint(i), replace{200_000}))
				pass(2 * time.Second)
			}
			must(t, h.Close(t.Context()))

			disk := t.TempDir()
			line := backendtest.NewFaults(bucket, 1)
			line.Add(backendtest.Rule{Skip: requests, Crash: true})
			first, err := tryHost(t, disk, line, time.Minute)
			if isCut = err != nil; !isCut {
				first.crash()
			}
			h = startHost(t, disk, bucket)
			want(t, "the cents", balance(t, h.instance, "ann"), 1)
			want(t, "the entities", len(scanAll(t, h.instance)), 4)
		})
	}
}

// centsAt restores the backup of a time from a folder; 0 if there is none.
func centsAt(t *testing.T, location string, at time.Time) int {
	t.Helper()
	cfg := onDisk(t.TempDir())
	if _, err := sheaf.RestoreAt(t.Context(), backend.Local(location), cfg.State, at); err != nil {
		t.Log(err)
		return 0
	}
	in := open(t, cfg, backupApp())
	defer kill(in)
	return balance(t, in, "ann")
}

// A sink causes many small epochs in each second.
func TestEachSecondOfAProgramWithASinkCanBeRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		location := t.TempDir()
		in := open(t, backedUp(t.TempDir(), location), backupApp())
		began := time.Now()
		for range 60 {
			must(t, entity.Tell(t.Context(), in, "ann", deposit{1}))
			must(t, entity.Tell(t.Context(), in, "ann", act{"a message"}))
			pass(100 * time.Millisecond)
		}
		for second := 3; second <= 5; second++ {
			got := centsAt(t, location, began.Add(time.Duration(second)*time.Second))
			if most := 10*second + 1; got > most || got < most-21 {
				t.Errorf("second %d has %d cents, want up to two seconds fewer than %d", second, got, most)
			}
		}
	})
}

// The program is down for nearly all of each day.
func TestDailyJobKeepsAWeekOfBackupsAndNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		location := t.TempDir()
		cfg := backedUp(t.TempDir(), location)
		began := time.Now()
		for range 11 {
			in := open(t, cfg, backupApp())
			must(t, entity.Tell(t.Context(), in, "ann", deposit{1}))
			pass(10 * time.Second)
			must(t, in.Close(t.Context()))
			pass(day)
		}
		want(t, "the cents of the second day", centsAt(t, location, began.Add(day+time.Hour)), 0)
		want(t, "the cents of the fifth day", centsAt(t, location, began.Add(4*day+time.Hour)), 5)
	})
}

// The operator has promised the customer eight days, as the manual does.
func TestErasedDataLeavesTheBackupWithinEightDays(t *testing.T) {
	opposed(t, "a program with a sink needs packs, to keep its bill")
	synctest.Test(t, func(t *testing.T) {
		h := withOneCent(t, newBucket(t))
		must(t, h.Erase(t.Context()))
		date := regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]+Z`).FindString(fmt.Sprint(h.Status().Problems))
		until, err := time.Parse(time.RFC3339, date)
		must(t, err)
		wantAtMost(t, "the time that Erase names", time.Until(until), 8*24*time.Hour)
	})
}
