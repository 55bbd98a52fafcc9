//go:build slow

package monitor_test

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
)

// eventful returns the overview of an instance whose source has failed for a while, and that has a repair, a pin and a backup.
func eventful(t *testing.T) (r record) {
	inBed(t, func(b *bed) {
		ctx := b.Context()
		b.sourceFails.Store(true)
		<-time.After(10 * time.Second)
		b.sourceFails.Store(false)
		<-time.After(time.Minute)
		b.must(b.in.SkipEvent(ctx, "log "+hostile, math.MaxInt64))
		_, err := b.in.Pin(ctx, "before-release")
		b.must(err)
		archive, err := backend.InProcess().Open(ctx)
		b.must(err)
		defer archive.Close()
		s, err := lifecycle.Open(ctx, b.store)
		b.must(err)
		_, err = lifecycle.Backup(ctx, lifecycle.Origin{Store: s, Warn: b.must}, archive.Objects(), lifecycle.BackupOptions{})
		b.must(err)
		<-time.After(20 * time.Second)
		r.overview, r.files = b.get("overview").Body.Bytes(), b.handler
	})
	return r
}

func TestOverviewRemembersWhatIsOver(t *testing.T) {
	var o sheaf.Overview
	if err := json.Unmarshal(eventful(t).overview, &o); err != nil {
		t.Fatal(err)
	}
	if len(o.Incidents) != 2 || o.Incidents[0].Kind != "repair" || o.Incidents[1].Kind != "problem" || o.Incidents[1].Lasted < 9*time.Second {
		t.Errorf("got the incidents %+v, want a repair, and before it a problem of ten seconds", o.Incidents)
	}
	if len(o.Pins) != 1 || o.Pins[0].Name != "before-release" || o.Backup.Number != 1 || o.Backup.Epoch < o.Pins[0].Epoch {
		t.Errorf("got the pins %+v and the backup %+v", o.Pins, o.Backup)
	}
}

func TestPageRemembersAndFitsAPhone(t *testing.T) {
	browser, r := browsertest.Start(t), eventful(t)
	r.overview = regexp.MustCompile(`"Read":\d+,"Sealed":\d+`).ReplaceAll(r.overview, []byte(`"Read":1798303433123456799,"Sealed":1798303433123456789`))
	routes := http.NewServeMux()
	routes.Handle("/", r.files)
	routes.HandleFunc("/overview", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(r.overview) })
	server := httptest.NewServer(routes)
	defer server.Close()
	browser.Open(server.URL + "/")
	browser.Await("#verdict", "recovered from a warning")
	browser.Await("#incidents", `repair.*event 9223372036854775807 of source`)
	browser.Await("#past", `warning.*the broker is gone: `+regexp.QuoteMeta(hostile))
	browser.Await("#backup", `Backup 1 has epoch \d+, from 2\d s ago`)
	browser.Await("#pins", "before-release")
	browser.Await("#flows", `1,798,303,433,123,456,789\s+10\b`)
	for name, width := range map[string]int{"small phone": 320, "phone": 390, "tablet": 920, "desk": 1280} {
		browser.SetWidth(width)
		browser.WantNothingCutOff()
		browser.Photograph("past on a " + name)
	}
	if got := browser.Eval("window.ran"); got != "undefined" {
		t.Errorf("a text has become markup: %s", got)
	}
	browser.WantNoErrors()
}
