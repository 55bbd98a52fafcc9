//go:build slow

package monitor_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/saga"
)

// approvedTrips returns the events of trips whose ids are a prefix and a number.
func approvedTrips(prefix string, n int, hotel string) (events []entity.Event) {
	for i := range n {
		id := fmt.Sprint(prefix, i)
		events = append(events, start(id, "bob", hotel), approve(id))
	}
	return events
}

// offerForAll returns a request for an action on the calls with the commonest error.
func (o *office) offerForAll(verb explain.Verb) string {
	o.Helper()
	<-time.After(10 * time.Second) // for which the list may be kept
	for _, offer := range read[explain.Stuck](o, "stuck").Groups[0].Errors[0].Offers {
		if offer.Action.Verb == verb {
			body, _ := json.Marshal(struct {
				explain.Action
				ID string
			}{offer.Action, fmt.Sprint("r", o.requests)})
			return string(body)
		}
	}
	o.Fatalf("nothing offers %s", verb)
	return ""
}

func TestOneActionRetriesOrFailsTheCallsThatShareAnError(t *testing.T) {
	inOffice(t, func(o *office) {
		o.tell(approvedTrips("t", 30, "Savoy")...)
		retry, fail := o.offerForAll(explain.RetryAll), o.offerForAll(explain.FailAll)
		o.tell(approvedTrips("later", 1, "Savoy")...)
		o.want(o.post("/guest/action", retry), "^403")
		o.want(o.post("/action", retry, "Origin", "http://other.test"), "^403")

		o.want(o.post("/action", `{"ID":"x","Verb":"fail-all","Key":"Trip/17","Target":"Trip.hotel"}`), "^400")

		before := o.attempts.Load()
		o.want(o.post("/action", retry), "^200.* 30 calls")
		o.want(o.post("/action", retry), "^200.*has arrived before")
		o.want(o.attempts.Load()-before, "^30$")

		o.want(o.post("/action", fail), "^200.* 30 calls are stored. Their error was .*Savoy")
		o.want(o.post("/action", strings.Replace(fail, `"ID":"`, `"ID":"again`, 1)), "^409.*any more")
		o.want(o.entity("Trip/t29"), `^The saga was undone: .*failed by ann`)
		o.want(read[explain.Census](o, "census?kind=Trip").Counts, `^map\[running:2 undone:30\]$`)
	})
}

func TestCensusCountsAndSortsAKind(t *testing.T) {
	inOffice(t, func(o *office) {
		o.tell(approvedTrips("t", 120, "")...)
		o.tell(start("18", "stubborn", "Ritz"), approve("18"))
		o.tell(entity.Telling("18", saga.Cancel[Trip]{}))
		for range 2 { // the hotel and the flight
			o.act(o.offer("Trip/18", explain.Fail, ""))
		}
		o.want(o.entity("Trip/18").Status, "^abandoned$")

		c := read[explain.Census](o, "census?kind=Trip&status=done&from=Trip/t8")
		o.want(c.Counts, `^map\[abandoned:1 done:120 running:1\]$`)
		o.want(fmt.Sprintln(c.Entities[0].Key, c.Entities[49].Key, c.More), "^Trip/t9 Trip/t58 61\n")
		o.want(o.get("census?kind=x").Code, "404")
		o.want(o.get("census?kind=Trip&status=stuck").Code, "400")
	})
}

func TestPageRetriesAThousandCallsWithOneConfirmation(t *testing.T) {
	const trips = 1000
	s := openSite(t)
	s.tell(approvedTrips("t", trips, "The Savoy")...)
	s.tell(approvedTrips("other", 2, nasty)...)
	s.Open(s.pages[1])
	s.Await("#stuck", `1,000 calls: The Savoy answers 503.*2 calls: <`)
	s.look("shared")
	s.mended.Store(true)
	s.Click("button.retry-all")
	s.Click("#confirm")
	s.Await("#notice", `1000 calls are due`)
	for i := range trips {
		_, err := saga.Result[Trip](t.Context(), s.members[0], fmt.Sprint("t", i))
		s.must(err)
	}
	if got, want := s.attempts.Load(), int64(2*trips+2); got != want {
		t.Errorf("the hotels have had %d attempts, want %d", got, want)
	}

	s.Click(`#kinds a[href$="Trip"]`)
	s.Await("#view", `Count by status`)
	s.Click(`#view a[href*="status"]`)
	s.Await("#view", `all\s+1,002\s*done\s+1,000\s*running\s+2.*Trip/t0\b.*Trip/t49\b.*Next page`)
	s.look("census")
	s.Click(`#view a[href*="from"]`)
	s.Await("#view", `Trip/t50\b.*Trip/t99\b.*Next page`)
	s.Click(`#statuses a[href$="running"]`)
	s.Await("#view ol", `^Trip/other0.*Trip/other1`)
	s.WantNoErrors()
}
