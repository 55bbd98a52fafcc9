//go:build slow

package monitor_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestActionTakesABareIDOnlyIfOneEntityHasIt(t *testing.T) {
	inOffice(t, func(o *office) {
		o.tell(start("24", "17", "")) // it waits for its approval, and makes no account yet
		o.tell(start("25", "17", ""), approve("25"))
		o.want(o.entity("24"), "Waiting for the signal")
		o.want(o.get("entity?key=17").Body, `give one of the keys .*Account/17.*Trip/17`)

		o.want(o.post("/action", `{"ID":"a","Verb":"cancel","Key":"17"}`), `^409.*Account/17.*Trip/17`)
		o.want(o.entity("Trip/17"), "^Running hotel")
		o.act(`{"ID":"b","Verb":"cancel","Key":"24"}`)
		o.want(o.entity("Trip/24"), "undone.*by ann")

		o.want(o.post("/action", `{"ID":"c","Verb":"pause","Key":"17","Target":"*.hotel"}`),
			"^200.*calls of Trip.hotel are paused")
		fail := strings.Replace(o.offer("Trip/17", explain.Fail, ""), "Trip/17", "17", 1)
		o.want(o.post("/action", fail), "^409.*give one of the keys")
	})
}

func TestActionsTakeBothNamesOfASharedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l leaky
		c := sheaftest.NewCluster(t, l.app(), 1)
		c.Send(entity.Telling("a", leak{"call"}), entity.Telling("b", leak{"call"}))
		<-time.After(20 * time.Second)
		h := monitor.Handler(c.Member(0), forAnn())
		act := func(body, want string) {
			t.Helper()
			r := httptest.NewRequest(http.MethodPost, "/action", strings.NewReader(body))
			r.Header.Set("Content-Type", "application/json")
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			wantEach(t, body, w.Body.String(), want)
		}

		act(`{"ID":"1","Verb":"pause","Key":"Vault/a","Target":"Vault.remit"}`, "calls of *.remit are paused")
		act(`{"ID":"2","Verb":"resume","Key":"Vault/a","Target":"Vault.remit"}`, "calls of *.remit are resumed")
		act(`{"ID":"3","Verb":"pause","Key":"Vault/a","Target":"Vualt.remit"}`, "makes no calls of type")
		<-time.After(20 * time.Second)

		var stuck explain.Stuck
		if err := json.Unmarshal(ask(h, http.MethodGet, "/stuck").Body.Bytes(), &stuck); err != nil {
			t.Fatal(err)
		}
		seen := stuck.Groups[0].Errors[0].Offers[0].Action
		const failAll = `{"ID":"4","Verb":"fail-all","Key":"Vault/a","Target":"Vault.remit","Error":%q,"Since":%d}`
		act(fmt.Sprintf(failAll, seen.Error, seen.Since), "to fail 2 calls")
	})
}
