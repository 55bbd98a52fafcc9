//go:build cloud && slow

package lostdisks_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

var (
	kills       = flag.Int("kills", 3, "how often the program is killed, and loses its folder")
	childConfig = flag.String("child.config", "", "be the program that is killed, with this configuration")
)

const (
	payers, payees = 8, 100
	mostLost       = 3 * time.Second
)

type (
	// Payer counts its payments. The nth goes to the payee n modulo payees.
	Payer struct{ Paid int }
	// Payee counts the payments that it has got.
	Payee struct{ Got int }
	bank  struct {
		Payer *Payer
		Payee *Payee
	}
	pay     struct{}
	receive struct{}
)

func (pay) Answer(t *entity.Turn, p *Payer) (int, error) {
	p.Paid++
	entity.Send(t, strconv.Itoa(p.Paid%payees), receive{})
	return p.Paid, nil
}

func (receive) Apply(_ *entity.Turn, p *Payee) error {
	p.Got++
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stateOf returns the zero state for an entity that has had no command.
func stateOf[S any](t *testing.T, in *entity.Instance[bank], id int) S {
	state, err := entity.Get[S](t.Context(), in, strconv.Itoa(id))
	if !errors.Is(err, entity.ErrNotFound) {
		must(t, err)
	}
	return state
}

// serve is the program. It checks that each payment of its restored state has arrived once, and prints
// what it has found. Then the payers pay as fast as they can, and it prints each reply.
func serve(t *testing.T) {
	ctx := t.Context()
	state, err := backend.Load(*childConfig)
	must(t, err)
	app := entity.NewApp[bank]("bank", entity.Answers[pay](), entity.Applies[receive]())
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, app)
	must(t, err)
	must(t, in.Settle(ctx))
	var due [payees]int
	for payer := range payers {
		p := stateOf[Payer](t, in, payer)
		for n := 1; n <= p.Paid; n++ {
			due[n%payees]++
		}
		fmt.Println("found", payer, p.Paid, 0)
	}
	for payee, want := range due {
		if got := stateOf[Payee](t, in, payee).Got; got != want {
			t.Fatalf("payee %d has %d payments, and the payers have made %d", payee, got, want)
		}
	}
	var paying sync.WaitGroup
	for payer := range payers {
		paying.Go(func() {
			for {
				n, err := entity.Ask(ctx, in, strconv.Itoa(payer), pay{})
				if err != nil {
					fmt.Println(err)
					return
				}
				fmt.Println("paid", payer, n, time.Now().UnixNano())
			}
		})
	}
	paying.Wait()
}

// life is what one process has printed.
type life struct {
	found    [payers]int
	answered [payers][]time.Time // of the payments after those
	killed   time.Time
}

// live runs the program under load for some seconds, and kills it.
func live(t *testing.T, config string) *life {
	l, serves := &life{}, make(chan struct{})
	begun := sync.OnceFunc(func() { close(serves) })
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$", "-child.config", config)
	cmd.Stdout = proctest.Lines(func(line string) {
		var what string
		var payer, n int
		var at int64
		switch _, err := fmt.Sscan(line, &what, &payer, &n, &at); {
		case err == nil && what == "found":
			l.found[payer] = n
		case err == nil && what == "paid" && n == l.found[payer]+len(l.answered[payer])+1:
			l.answered[payer] = append(l.answered[payer], time.Unix(0, at))
			begun()
		default:
			t.Error(line)
		}
	})
	p := proctest.Start(t, cmd)
	select {
	case <-serves:
	case <-p.Done:
		t.Fatalf("the program has ended: %v", p.Err())
	case <-time.After(time.Minute):
		t.Fatal("the program serves nobody")
	}
	<-time.After(mostLost + rand.N(3*time.Second)) // longer than a restore may lose
	l.killed = time.Now()
	p.Kill()
	return l
}

// lost returns how long before the kill the first payment was answered that the next process lacks.
func (l *life) lost(t *testing.T, next *life) (longest time.Duration) {
	for payer, answered := range l.answered {
		switch kept := next.found[payer] - l.found[payer]; {
		case kept < 0 || kept > len(answered)+1: // one may have been made, and not printed
			t.Fatalf("payer %d had %d payments, made %d, and now has %d",
				payer, l.found[payer], len(answered), next.found[payer])
		case kept < len(answered):
			longest = max(longest, l.killed.Sub(answered[kept]))
		}
	}
	return longest
}

// The limit is one of real time, so the machine should do little else.
func TestLostDiskLosesOnlyTheLastSeconds(t *testing.T) {
	if *childConfig != "" {
		serve(t)
		return
	}
	state := backend.Disk(filepath.Join(t.TempDir(), "state"))
	state.Backup, state.RestoreIfEmpty = servertest.Servers()[0].URL(t), true
	before := live(t, proctest.ConfigFile(t, state))
	state.MustExist = true
	config := proctest.ConfigFile(t, state)
	var losses []time.Duration
	for kill := range *kills {
		must(t, os.RemoveAll(state.Path))
		next := live(t, config)
		lost := before.lost(t, next)
		if lost > mostLost {
			t.Errorf("kill %d has lost the last %v", kill, lost)
		}
		losses = append(losses, lost.Round(10*time.Millisecond))
		before = next
	}
	t.Logf("the first payer has made %d payments; the kills lost %v", before.found[0], losses)
}
