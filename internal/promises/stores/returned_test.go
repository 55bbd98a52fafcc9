//go:build slow

package stores_test

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/stores"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// Version 2 of the library adds a kind, two commands, and a field to each struct.
type (
	Library struct {
		Reader *Reader
		Badge  *Badge
	}
	Reader struct {
		Visits    int
		Home      *Address
		Books     []Book
		Reminders int
	}
	Address struct{ City, Zip string }
	Book    struct {
		sheaf.Unknown
		Title, Shelf string
	}
	Badge struct{ Colour string }

	Browse struct{}
	borrow struct{}
	remind struct{}
	award  struct{ Colour string }
)

func (Browse) Apply(_ *entity.Turn, r *Reader) error {
	r.Visits++
	return nil
}

func (borrow) Apply(t *entity.Turn, r *Reader) error {
	r.Home = &Address{"Rome", "00100"}
	r.Books = []Book{{Title: "first", Shelf: "A"}, {Title: "second", Shelf: "B"}}
	r.Reminders = 10
	entity.SendAfter(t, dueSoon, t.ID(), remind{})
	entity.Send(t, t.ID(), award{"gold"})
	return nil
}

func (remind) Apply(_ *entity.Turn, r *Reader) error {
	r.Reminders++
	return nil
}

func (c award) Apply(_ *entity.Turn, b *Badge) error {
	b.Colour = c.Colour
	return nil
}

func openLaterLibrary(t *testing.T, store string) *entity.Instance[Library] {
	app := entity.NewApp[Library]("library",
		entity.Applies[Browse](), entity.Applies[borrow](), entity.Applies[remind](), entity.Applies[award]())
	app.Version = 2
	app.Reversible = true
	in, err := sheaf.Open(t.Context(), inMemory.config(t, store), app)
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

// browseEarlier lets version 1 change the reader some times, and crash.
func browseEarlier(t *testing.T, store string, times int) {
	in, err := sheaf.Open(t.Context(), inMemory.config(t, store), stores.EarlierLibrary())
	must(t, err)
	defer releasetest.Crash(in)
	for range times {
		must(t, entity.Tell(t.Context(), in, "ann", stores.Browse{}))
	}
	pass(10 * time.Second)
}

// TestReleasedUnknownFieldsStay covers a store to which an earlier version of its app has returned.
// That version continues, and then the later one finds all that it has left.
func TestReleasedUnknownFieldsStay(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name:  "returned",
		Since: "v0.5.0",
		Write: func(t *testing.T, dir string) {
			synctest.Test(t, func(t *testing.T) { writeLibrary(t, dir) })
		},
		Continue: func(t *testing.T, dir, _ string) {
			fromCrash.resume(t, "earlier", dir, continueLibrary)
			fromBackup.resume(t, "earlier", dir, continueLibrary)
		},
	}.Run(t)
}

func writeLibrary(t *testing.T, dir string) {
	store := filepath.Join(dir, "store")
	browseEarlier(t, store, 1)
	later := openLaterLibrary(t, store)
	must(t, entity.Tell(t.Context(), later, "ann", borrow{}))
	pass(10 * time.Second)
	must(t, later.Close(t.Context()))
	browseEarlier(t, store, 1)
	backUp(t, dir)
}

func continueLibrary(t *testing.T, store string) {
	browseEarlier(t, store, 2) // the timer is overdue, and waits
	later := openLaterLibrary(t, store)
	pass(time.Minute)
	got := map[string]string{}
	for key, state := range scanned(t, later) {
		text, err := json.Marshal(state.Of)
		must(t, err)
		got[key] = string(text)
	}
	wantSame(t, "the library", got, map[string]string{
		"Badge/ann": `{"Reader":null,"Badge":{"Colour":"gold"}}`,
		"Reader/ann": `{"Reader":{"Visits":4,"Home":{"City":"Rome!!!","Zip":"00100"},` +
			`"Books":[{"Title":"second","Shelf":"B"},{"Title":"first","Shelf":"A"}],"Reminders":11},"Badge":null}`,
	})
}
