//go:build slow

package main_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	renters struct{ Renter *Renter }
	Renter  struct {
		Token uuid.UUID
		Days  int
	}
	rent Renter
)

func (c rent) Apply(_ *entity.Turn, r *Renter) error {
	*r = Renter(c)
	return nil
}

func rentals(keep time.Duration) sheaf.App[string, entity.Event, entity.State[renters]] {
	return entity.NewApp[renters]("rentals", entity.Applies[rent](), entity.History(10, keep))
}

func TestGetSpellsAUUIDOnlyIfAskedTo(t *testing.T) {
	t.Parallel()
	const token = "6ba7b810-9dad-11d1-80b4-00c04fd430c8"
	state := makeState(t, rentals(time.Hour), entity.Telling("ann", rent{Token: uuid.MustParse(token)}))
	plain := call(t, "get", "Renter/ann", "--state", state).want(t, 0).out
	if want := exportOf(t, state); plain != want || !strings.Contains(plain, `"Token":"a6e4EJ2tEdGAtADAT9QwyA=="`) {
		t.Errorf("get: got %s, want the token in base64, in the line of export: %s", plain, want)
	}
	readable := call(t, "get", "Renter/ann", "--state", state, "--readable").want(t, 0).out
	if !strings.Contains(readable, `"Token":"`+token+`"`) {
		t.Errorf("get --readable: got %s, want the token %s", readable, token)
	}
}

func TestDiffLeavesOutTheHistoryOfEntities(t *testing.T) {
	t.Parallel()
	days := func(id string, n int) entity.Event { return entity.Telling(id, rent{Days: n}) }
	first := makeState(t, rentals(time.Hour), days("ann", 1), days("bob", 2))
	other := makeState(t, rentals(9*time.Hour), days("ann", 5), days("ann", 1), days("bob", 3), days("cy", 1))
	got := call(t, "diff", "--state", first, "--other", other).want(t, 0).out
	for _, want := range []string{"~ Renter/bob  Of.Renter.Days: 2 → 3\n", "1 keys changed, 0 removed, 1 added"} {
		if !strings.Contains(got, want) || strings.Contains(got, "History") {
			t.Errorf("diff: got\n%swant %q, and no history", got, want)
		}
	}
}

func TestDiffComparesAFieldNamedHistoryOfAPlainApp(t *testing.T) {
	t.Parallel()
	type visits struct{ History int }
	app := sheaf.App[string, string, visits]{
		Name: "visits", KeyOf: func(k string) string { return k },
		Update: func(_ *sheaf.Turn, v *visits, _ string) error { v.History++; return nil },
	}
	got := call(t, "diff", "--state", makeState(t, app, "a"), "--other", makeState(t, app, "a", "a")).want(t, 0).out
	if want := "History: 1 → 2"; !strings.Contains(got, want) {
		t.Errorf("diff: got\n%swant %q", got, want)
	}
}

func TestMisspeltCommandIsToldItsSpelling(t *testing.T) {
	t.Parallel()
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, rentals(time.Hour))
	must(t, err)
	p, err := in.Producer(t.Context(), "desk")
	must(t, err)
	const spelling = `did you mean the kind "Renter" and the command "rent"?`
	for line, want := range map[string]string{
		`{"Entity":"Renter/ann","Command":"Rent"}`:        spelling,
		`{"Entity":"Renter/ann","Command":"Renter.rent"}`: spelling,
		`{"Entity":"renter/ann","Command":"rent"}`:        spelling,
		`{"Entity":"Renter/ann","Command":"buy"}`:         "list it among the parts",
	} {
		var e entity.Event
		must(t, json.Unmarshal([]byte(line), &e))
		_, err = sheaf.Ask[struct{}](t.Context(), p, e)
		if !errors.Is(err, entity.ErrUnknownCommand) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
	must(t, in.Close(t.Context()))
}
