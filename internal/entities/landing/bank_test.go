//go:build slow

package landing_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// A bank in which each transfer changes states, appends rows, creates an entity and deletes one.

type (
	bank struct {
		Account *Account
		Teller  *Teller
		Slip    *Slip
	}
	Account struct{ Cents, Postings int }
	Teller  struct{ Transfers int }
	Slip    struct{} // has only a row; each teller has one, for its last transfer

	state    = entity.State[bank]
	bankApp  = sheaf.App[string, entity.Event, state]
	instance = entity.Instance[bank]

	transfer struct {
		From, To string
		Cents    int
	}
	book    struct{ Cents int }
	bribe   struct{ To string } // books money, and is then refused
	write   struct{}
	discard struct{}
)

var (
	postings = entity.NewCollection[Account, entity.Seq, string]("postings")
	lines    = entity.NewCollection[Slip, int, string]("lines")

	errRefused = errors.New("refused")
)

func (transfer) Atomic() {}

func (c transfer) Apply(t *entity.Turn, teller *Teller) error {
	slip := func(n int) string { return fmt.Sprint(t.ID(), "-", n) }
	if _, err := entity.TellStep(t, c.To, book{c.Cents}).Wait(); err != nil {
		return err
	}
	if _, err := entity.TellStep(t, "crook-"+t.ID(), bribe{c.To}).Wait(); !errors.Is(err, errRefused) {
		return fmt.Errorf("the bribe has ended with %w", err)
	}
	entity.TellStep(t, c.From, book{-c.Cents})
	entity.TellStep(t, slip(teller.Transfers), discard{})
	entity.TellStep(t, slip(teller.Transfers+1), write{})
	teller.Transfers++
	return nil
}

func (c book) Apply(t *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	a.Postings++
	entity.Append(t, postings, strings.Repeat("x", 6000)) // so a landing adds pages
	return nil
}

func (c bribe) Apply(t *entity.Turn, _ *Teller) error {
	_, _ = entity.TellStep(t, c.To, book{1000}).Wait()
	return errRefused
}

func (write) Apply(t *entity.Turn, _ *Slip) error {
	lines.Put(t, 1, "paid")
	return nil
}

func (discard) Apply(t *entity.Turn, _ *Slip) error {
	t.Delete()
	return nil
}

func newBank(more ...entity.Part) bankApp {
	parts := []entity.Part{
		entity.Applies[transfer](), entity.Applies[book](), entity.Applies[bribe](), entity.Applies[write](),
		entity.Applies[discard](), postings.Part(), lines.Part(),
	}
	app := entity.NewApp[bank]("bank", append(parts, more...)...)
	app.Errors = []error{errRefused}
	return app
}

// totals add up the entities of a snapshot.
type totals struct{ cents, postings, transfers, tellers, slips int }

func totalsOf(all iter.Seq2[string, state]) (sum totals) {
	for _, s := range all {
		switch of := s.Of; {
		case of.Account != nil:
			sum.cents += of.Account.Cents
			sum.postings += of.Account.Postings
		case of.Teller != nil:
			sum.transfers += of.Teller.Transfers
			sum.tellers++
		case of.Slip != nil:
			sum.slips++
		}
	}
	return sum
}

func (sum totals) isWhole() bool {
	return sum.cents == 0 && sum.postings == 2*sum.transfers && sum.slips == sum.tellers
}

// checkRows returns an error unless each entity has the rows that its state implies, and each page has an entity.
func checkRows(all map[string]state) error {
	pages := map[string]rows.PageMap{}
	for key, s := range all {
		if owner := rows.Owner(key); rows.IsPage(key) {
			if pages[owner] == nil {
				pages[owner] = rows.PageMap{}
			}
			pages[owner][key] = *s.Rows
		}
	}
	for key, s := range all {
		if rows.IsPage(key) {
			continue
		}
		wanted := 0
		if s.Of.Account != nil {
			wanted = s.Of.Account.Postings
		} else if s.Of.Slip != nil {
			wanted = 1
		}
		if got, err := countRows(key, s, pages[key]); err != nil || got != wanted {
			return errors.Join(err, fmt.Errorf("%s has %d rows, want %d", key, got, wanted))
		}
	}
	return nil
}

func countRows(key string, s state, pages rows.PageMap) (n int, _ error) {
	whole := rows.Whole{Owner: key, Pages: pages}
	if s.Rows != nil {
		whole.Head = *s.Rows
	}
	head, err := whole.Decode()
	for _, tree := range head.Trees {
		if _, isCollection := tree.OwnName(); isCollection {
			n += tree.Len
		}
	}
	return n, errors.Join(err, whole.Check())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got the error %v, want %q in it", err, text)
		}
	}
}

// open starts an instance, which crashes at the end of the test.
func open[U any](
	ctx context.Context, t *testing.T, cfg sheaf.Config, app sheaf.App[string, entity.Event, entity.State[U]],
) *entity.Instance[U] {
	t.Helper()
	in, err := sheaf.Open(ctx, cfg, app)
	must(t, err)
	t.Cleanup(func() { crash(in) })
	return in
}

func crash[U any](in *entity.Instance[U]) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended)
	<-in.Done()
	<-time.After(time.Millisecond)
}
