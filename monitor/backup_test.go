//go:build slow

package monitor_test

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

// withDeadBackup calls look while a continuous backup is up to date, and when a commit has waited 90 s.
func withDeadBackup(t *testing.T, look func(b *bed, dead bool)) {
	synctest.Test(t, func(t *testing.T) {
		bucket := backendtest.NewFaults(backendtest.Open(t, backend.InProcess()).Objects(), 1)
		state := backend.Local(t.TempDir())
		state.Backup = "s3://backups/votes"
		app := sheaf.App[string, string, int64]{
			Name: "votes", KeyOf: func(k string) string { return k },
			Update: func(t *sheaf.Turn, n *int64, _ string) error {
				*n++
				sheaf.Answer(t, *n)
				return nil
			},
		}
		b := &bed{T: t}
		in, err := sheaf.Open(storehook.WithBackup(t.Context(), bucket), sheaf.Config{State: state}, app)
		b.must(err)
		defer func() { _ = in.Close(t.Context()) }() // it says that the backup lacks a commit
		b.in, b.handler = in, monitor.Handler(in, monitor.Options{})
		for _, dead := range []bool{false, true} {
			if dead {
				bucket.Add(backendtest.Rule{})
			}
			_, err = sheaf.Ask[int64](t.Context(), in, "ann")
			b.must(err)
			<-time.After(90 * time.Second)
			look(b, dead)
		}
	})
}

func TestAgeOfTheBackupIsAMetric(t *testing.T) {
	withDeadBackup(t, func(b *bed, dead bool) {
		want := map[bool]string{false: "0", true: "90"}[dead]
		metrics := b.get("metrics").Body.String()
		got := regexp.MustCompile(`(?m)^sheaf_backup_age_seconds (.*)$`).FindStringSubmatch(metrics)
		if len(got) < 2 || got[1] != want {
			b.Errorf("got the age %q, want %s", got, want)
		}
		if code := b.get("readyz").Code; code != http.StatusOK {
			b.Errorf("readyz says %d", code)
		}
	})
}

func TestPageShowsTheAgeOfTheBackup(t *testing.T) {
	browser := browsertest.Start(t)
	records := map[bool]record{}
	withDeadBackup(t, func(b *bed, dead bool) {
		records[dead] = record{overview: b.get("overview").Body.Bytes(), files: b.handler}
	})
	for dead, want := range map[bool]string{false: "is up to date", true: `is \d.* behind`} {
		routes := http.NewServeMux()
		routes.Handle("/", records[dead].files)
		routes.HandleFunc("/overview", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write(records[dead].overview)
		})
		server := httptest.NewServer(routes)
		t.Cleanup(server.Close)
		browser.Open(server.URL + "/")
		browser.Await("#backup", "The continuous backup to s3://backups/votes "+want+".*Backup 1 has epoch")
		browser.WantNothingCutOff()
		browser.Photograph(map[bool]string{false: "backup", true: "dead backup"}[dead])
	}
	browser.WantNoErrors()
}

func TestLapsedLeaseIsAMetricAndFailsTheReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &bed{T: t}
		bucket := backendtest.NewFaults(backendtest.Open(t, backend.InProcess()).Objects(), 1)
		state := backend.Local(t.TempDir())
		state.Backup = "s3://backups/votes"
		state.RestoreIfEmpty = true
		app := sheaf.App[string, string, int64]{
			Name: "votes", KeyOf: func(name string) string { return name },
			Update: func(*sheaf.Turn, *int64, string) error { return nil },
		}
		in, err := sheaf.Open(storehook.WithBackup(t.Context(), bucket), sheaf.Config{State: state}, app)
		b.must(err)
		defer func() { b.must(in.Close(t.Context())) }()
		b.handler = monitor.Handler(in, monitor.Options{})

		want := func(lapsed string, ready int) {
			t.Helper()
			<-time.After(10 * time.Second)
			metrics, probe := b.get("metrics").Body.String(), b.get("readyz?for=reads")
			if !strings.Contains(metrics, "\nsheaf_backup_lease_lapsed "+lapsed+"\n") || probe.Code != ready {
				t.Errorf("got %d %q, want %d, and the metric %s", probe.Code, probe.Body, ready, lapsed)
			}
		}
		want("0", http.StatusOK)
		outage := bucket.Add(backendtest.Rule{})
		want("1", http.StatusServiceUnavailable)
		bucket.Remove(outage)
		want("0", http.StatusOK)
	})
}
