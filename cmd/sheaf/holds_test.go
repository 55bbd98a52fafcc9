//go:build slow

package main_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
)

type (
	grocers struct {
		Basket *Basket
		Stock  *Stock
		Depot  *Depot
	}
	// Each kind notes how its commands have ended.
	Basket struct{ Notes []string }
	Stock  struct{ Notes []string }
	Depot  struct{ Notes []string }

	buy     struct{ Item string }
	browse  struct{}
	reserve struct{ N int }
	refill  struct{}
	count   struct{}
	fetch   struct{}
	truck   struct{}
)

func noted(notes *[]string, what string, err error) error {
	if err != nil {
		what += ": " + err.Error()
	}
	*notes = append(*notes, what)
	return nil
}

func (c buy) Apply(t *entity.Turn, b *Basket) error {
	_, err := entity.TellStep(t, c.Item, reserve{entity.Remember(t, 2)}).Stays().Wait()
	return noted(&b.Notes, "buy", err)
}

func (browse) Apply(t *entity.Turn, b *Basket) error {
	if _, err := entity.AskStep(t, "jam", count{}).Stays().Wait(); err != nil {
		return err
	}
	return noted(&b.Notes, "browse", t.Sleep(time.Hour))
}

func (count) Answer(*entity.Turn, *Stock) (int, error) { return 41, nil }
func (reserve) Apply(_ *entity.Turn, s *Stock) error   { return noted(&s.Notes, "reserve", nil) }

func (refill) Apply(t *entity.Turn, s *Stock) error {
	_, err := entity.TellStep(t, "north", fetch{}).Stays().Wait()
	return noted(&s.Notes, "refill", err)
}

func (fetch) Apply(t *entity.Turn, d *Depot) error {
	_, err := entity.CallStep(t, truck{}).Undo(nil).Wait()
	_ = noted(&d.Notes, "fetch", err)
	return err
}

func (truck) Done(_ *entity.Turn, d *Depot, _ int, err error) { _ = noted(&d.Notes, "done", err) }

// grocery runs until Basket/ann waits in the queue of Stock/tea, which waits for Depot/north, whose call
// has failed. A second command is queued in Stock/tea, and Basket/bob sleeps.
type grocery struct {
	t           *testing.T
	in          *entity.Instance[grocers]
	state, page string
	run         func(line string, more ...string) answer
}

func openGrocery(t *testing.T) *grocery {
	t.Helper()
	noDriver := func(context.Context, string, truck) (int, error) {
		return 0, entity.RetryAfter(errors.New("no driver"), 2*time.Hour)
	}
	app := entity.NewApp[grocers]("grocery",
		entity.Applies[buy](), entity.Applies[browse](), entity.Applies[reserve](), entity.Applies[refill](),
		entity.Answers[count](), entity.Applies[fetch](), entity.Calls(noDriver, entity.CallLimits{}),
	)
	app.DeadLetter = func(sheaf.Rejected[entity.Event]) {} // an order may reject a command of the producer
	state := filepath.Join(t.TempDir(), "state")
	config := sheaf.Config{State: backend.Local(state), Epoch: 20 * time.Millisecond}
	config.State.VnodeCapacity = 4
	in, err := sheaf.Open(t.Context(), config, app)
	must(t, err)
	page := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	g := &grocery{t: t, in: in, state: state, page: page.URL, run: on(t, state)}
	t.Cleanup(func() {
		page.Close()
		must(t, in.Close(context.WithoutCancel(t.Context())))
	})

	p, err := in.Producer(t.Context(), "till")
	must(t, err)
	send := func(e entity.Event) {
		_, err := p.Send(t.Context(), e)
		must(t, errors.Join(err, p.Flush(t.Context())))
	}
	send(entity.Telling("bob", browse{}))
	send(entity.Telling("tea", refill{}))
	send(entity.Telling("ann", buy{"tea"}))
	g.await("pending --list", `queued Stock.reserve`, `call Depot.truck`, `step a sleep`)
	send(entity.Telling("tea", reserve{9}))
	return g
}

// await repeats a command line until its output matches each pattern.
func (g *grocery) await(line string, patterns ...string) answer {
	g.t.Helper()
	for end := time.Now().Add(time.Minute); ; <-time.After(50 * time.Millisecond) {
		var a answer
		if rest, isWhy := strings.CutPrefix(line, "why "); isWhy {
			a = call(g.t, "why", g.page, rest)
		} else {
			a = g.run(line)
		}
		matches := true
		for _, p := range patterns {
			matches = matches && regexp.MustCompile(p).MatchString(a.out)
		}
		if matches {
			return a
		}
		if time.Now().After(end) {
			g.t.Fatalf("sheaf %s: want %q in:\n%s%s", line, patterns, a.out, a.notes)
		}
	}
}

// item returns the flags for the one item of a key whose line of JSON has a text.
func (g *grocery) item(key, text string) string {
	g.t.Helper()
	for line := range strings.Lines(g.run("pending --list --json --key "+key).want(g.t, 0).out) {
		if strings.Contains(line, text) {
			var x struct{ ID string }
			must(g.t, json.Unmarshal([]byte(line), &x))
			return " --key " + key + " --id " + x.ID
		}
	}
	g.t.Fatalf("%s has no item with %s", key, text)
	return ""
}

const noFalseSender = `not (?i)from"?[ :]"?(holder|queue|step|result)`

func TestCommandsShowAChainOfHolders(t *testing.T) {
	t.Parallel()
	g := openGrocery(t)
	why := g.await("why Basket/ann", `no driver`)
	t.Log(why.out)
	why.matches(t, noFalseSender, `^Basket/ann is stuck. Basket.buy has held it for \d+ \w+. `+
		`It waits for Stock.reserve in Stock/tea, which is queued as number 1 of 2 behind Stock.refill. `+
		`That waits for Depot.fetch in Depot/north, which holds that entity. That waits for the call Depot.truck. `+
		`Attempt 1 failed: no driver. The next attempt is in 2 h.\n`,
		`held by\n  holding Basket.buy, id \d+, from @\S*till`, `its steps: 2, of which 1 running`,
		`step a value, .*\n    It is remembered. Result: 2\n`)
	g.await("why Stock/tea").matches(t, noFalseSender, `queued: 2\n  queued Stock.reserve, id \d+, from Basket/ann`)
	g.await("why Basket/bob").matches(t, `is waiting.* It sleeps.`, `a sleep, .* until `, `Result: 41`)

	g.run("pending").matches(t, `holding +Basket.buy +1 `, `queued +Stock.reserve +2 `, `step +a sleep +1 `)
	g.run("pending").matches(t, `not step +a value +\d`, `not step +Stock.count +\d`) // these steps have ended
	g.run("pending --only holding --list").matches(t, `^(holding .*\n){4}$`, `Depot/north, id \d+, from Stock/tea`)
	g.run("pending --only queued --list").matches(t, `^(queued .*\n){2}$`)
	g.run("pending --only step --list").matches(t, `^(step .*\n){5}$`, `to Stock/jam, .* ended .* 41\n`,
		`a sleep in Basket/bob, .* until \S+: \{\}\n`, `\{"Type":"int"\} 2\n`)
	g.run("pending --list").matches(t, noFalseSender, `call Depot.truck .* a running step`)
	g.run("pending --list --json").matches(t, noFalseSender, `"result":41,"step":"ended"`)
	g.run("get --readable Basket/bob").matches(t, noFalseSender, `"Result":41`, `"Sort":"holding"`, `not "At"`)
	g.run("get --readable Stock/tea").matches(t, noFalseSender, `"From":"Basket/ann"`, `"Running":true`)

	// No order changes these.
	holder := g.item("Basket/bob", `"holding"`)
	holder = "which has the id " + holder[strings.LastIndex(holder, " ")+1:]
	for _, order := range []string{"fail-pending", "drop-pending"} {
		g.run(order+g.item("Basket/bob", `"sleep"`)).want(t, 1, "is a sleep", `"Basket.browse"`, holder)
		g.run(order+g.item("Basket/bob", `"ended"`)).want(t, 1, "a step that has ended", holder)
		g.run(order+g.item("Basket/ann", `"value"`)).want(t, 1, "a remembered value", `"Basket.buy"`)
	}
	g.run("pending").matches(t, "not order")
}

func TestEachOrderHasTheEffectThatItNames(t *testing.T) {
	t.Parallel()
	const (
		failed = `"refill: [^"]*operator[^"]*","reserve","reserve"\]`
		fail   = "fail-pending"
		drop   = "drop-pending"
	)
	for name, c := range map[string]struct {
		orders    []string
		key, item string
		effect    string
		then, has string // a command line, and what it comes to print
	}{
		"interrupted": {[]string{fail}, "Stock/tea", `"holding"`, "may compensate", "get Stock/tea", failed},
		"woken":       {[]string{fail}, "Basket/bob", `"holding"`, "a sleep ends", "get Basket/bob", `"browse: an op`},
		"aborted":     {[]string{"abort-pending"}, "Stock/tea", `"holding"`, "all later ones", "get Stock/tea", failed},
		"dropped": {
			[]string{drop},
			"Stock/tea", `"holding"`, "requests go on",
			"pending --list", `^(?:.*(?:Basket/bob|in Depot/north).*\n){5}$`,
		},
		"orphaned": {
			[]string{drop},
			"Depot/north", `"holding"`, "Done gets",
			"pending --list --key Depot/north", `^call Depot.truck in Depot/north, id \S+, since [^ ,]+: .*\n$`,
		},
		"call":    {[]string{fail, drop}, "Depot/north", `"call"`, "waits for the call", "get Stock/tea", failed},
		"request": {[]string{fail, drop}, "Stock/tea", `"running"`, "is withdrawn", "get Stock/tea", failed},
		"queued request": {
			[]string{fail, drop}, "Basket/ann", `"running"`, "is withdrawn", "get Basket/ann", `"buy: .*operator`,
		},
		"awaited": {[]string{fail, drop}, "Stock/tea", `"Basket/ann"`, "at once", "get Basket/ann", `"buy: .*operator`},
		"rejected": {
			[]string{fail},
			"Stock/tea", `"N":9`, "once the entity is free",
			"why Stock/tea", `"N":9\}\n    An operator has failed it`,
		},
		"removed": {[]string{drop}, "Stock/tea", `"N":9`, "leaves the queue", "why Stock/tea", `queued: 1\n`},
	} {
		for _, order := range c.orders {
			t.Run(name+" "+order, func(t *testing.T) {
				t.Parallel()
				g := openGrocery(t)
				g.run(order+" --wait 1m"+g.item(c.key, c.item)).matches(t, c.effect, "has carried out", noFalseSender)
				g.await(c.then, c.has)
				if c.item == `"N":9` { // it does not run when the entity is free, either
					g.run(fail+g.item("Stock/tea", `"holding"`)).want(t, 0)
					g.await("pending --key Stock/tea", "nothing is pending")
					g.run("get Stock/tea").matches(t, `"refill: [^"]*","reserve"\]`)
				}
			})
		}
	}
}

func TestMarkOfHoldsGoesWhereverHoldersGo(t *testing.T) {
	t.Parallel()
	g, dir := openGrocery(t), t.TempDir()
	const mark = `\nholds +commands have waited`
	g.await("inspect", mark)
	g.run("inspect --json").matches(t, `"holds": true`)
	on(t, makeState(t, counter[string](), "a"))("inspect --json").matches(t, "not holds")
	must(t, g.in.Close(t.Context()))

	// The coordinator marks a store only after the epoch of its first holder.
	unmarked := on(t, g.withoutMark(dir+"/unmarked"))
	unmarked("inspect").matches(t, "not "+mark)
	for name, run := range map[string]func(string, ...string) answer{"marked": g.run, "unmarked": unmarked} {
		to := filepath.Join(dir, name+"-")
		run("pin --name noon").want(t, 0)
		run("backup --to", to+"backups").want(t, 0)
		run("fork --to", to+"fork").want(t, 0)
		on(t, to+"restored")("restore --from", to+"backups").want(t, 0)
		run("rollback --pin noon").want(t, 0)
		run("rescale --vnodes 3").want(t, 0)
		must(t, os.WriteFile(to+"raw", []byte(run("export --raw").want(t, 0).out), 0o600))
		on(t, to+"imported")("import --from", to+"raw").want(t, 0)
		for _, copied := range []string{"fork", "restored", "imported"} {
			on(t, to+copied)("inspect").matches(t, mark)
			on(t, to+copied)("pending --only holding --list").matches(t, `^(holding .*\n){4}$`)
		}
	}
}

// withoutMark copies the store to a directory, except for its mark.
func (g *grocery) withoutMark(dir string) string {
	g.t.Helper()
	raw := strings.Replace(g.run("export --raw").want(g.t, 0).out, `"holds":true`, `"holds":false`, 1)
	must(g.t, os.WriteFile(dir+".raw", []byte(raw), 0o600))
	on(g.t, dir)("import --from", dir+".raw").want(g.t, 0)
	return dir
}

type (
	deliver struct{}
	freight struct{ Cents int }
)

func (freight) Done(*entity.Turn, *Depot, int, error) {}

func (deliver) Apply(t *entity.Turn, d *Depot) error {
	fee := int(entity.Use[*atomic.Int64](t).Load())
	paid, err := entity.CallStep(t, freight{fee}).Stays().Wait()
	entity.TellStep(t, "tea", reserve{fee}).Stays()
	return noted(&d.Notes, fmt.Sprint("paid ", paid, " of ", fee), err)
}

func TestAcceptPendingShowsWhatWouldHappenAndNeedsItsCode(t *testing.T) {
	t.Parallel()
	var fee atomic.Int64
	fee.Store(490)
	pay := func(_ context.Context, _ string, f freight) (int, error) {
		fee.Store(590)
		return f.Cents, nil
	}
	state := filepath.Join(t.TempDir(), "state")
	config := sheaf.Config{State: backend.Local(state), Epoch: 20 * time.Millisecond}
	config.State.VnodeCapacity = 4
	in, err := sheaf.Open(t.Context(), config, entity.NewApp[grocers]("grocery", entity.Provide(&fee),
		entity.Applies[deliver](), entity.Applies[reserve](), entity.Calls(pay, entity.CallLimits{})))
	must(t, err)
	defer in.Close(t.Context())
	go func() { _ = entity.Tell(t.Context(), in, "north", deliver{}) }()

	g := &grocery{t: t, run: on(t, state)}
	const accept = "accept-pending --command Depot.deliver --field freight."
	shown := g.await(accept+"Cents", `Depot/north: .*Cents \(then 490, now 590\)`,
		`would start the step reserve \{N: 590\} to "Stock/tea"`, "nothing was done")
	g.run(accept+"Euros").want(t, 1, "needs --field freight.Cents")
	g.run(accept+"Cents --confirm yes").want(t, 1, "look again")
	g.run("pending").matches(t, "holding", "not order")

	words := strings.Fields(shown.out)
	g.run(accept+"Cents --confirm", words[len(words)-1]).want(t, 0)
	g.await("get Depot/north", "paid 490 of 590")
}
