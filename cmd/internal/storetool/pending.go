package storetool

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/vnode"
)

const aboutPending = `Counts the calls, timers, schedules and waiting commands of entities by type,
key and age, as of the newest committed epoch. It also says which calls are paused, and which orders of
fail-pending or drop-pending the program has not yet carried out. The age of a timer counts from when it is due.
A command that waits for steps has the sort holding, and those behind it are queued. Its steps have the
sort step, except for a call that still runs. Steps that have ended are listed, but not counted.
A command that waits in Turn.Until is postponed, and is listed with that line and its deadline.`

// fullestKeys is the number of keys whose counts are shown.
const fullestKeys = 5

const sortNames = "call, timer, schedule, waiting, holding, step, queued or postponed"

// pendingCommand is one run of sheaf pending.
type pendingCommand struct {
	*command
	filter agenda.Filter
	oldest int
	list   bool
}

func showPending(args []string, s cli.Streams) error {
	c := &pendingCommand{command: newCommand("pending", aboutPending, s)}
	c.withoutJournal = true
	m := c.moment("")
	c.addFlags()
	return c.run(args, func(ctx context.Context) error {
		return c.read(ctx, c.state, *m, func(s *cli.State, rec *backend.Record) error {
			c.meter.Show("read the entities", 0, 0)
			if c.list {
				return c.listAll(ctx, s, rec)
			}
			return c.count(ctx, s, rec)
		})
	})
}

func (c *pendingCommand) addFlags() {
	f := &c.filter
	c.StringVar(&f.Type, "type", "", "only this `type` of command or request, such as Order.charge")
	c.StringVar((*string)(&f.Sort), "only", "", "only this `sort` of item: "+sortNames)
	c.keyFlag(&f.Key, "only the entity with this `key`, such as Order/17, or all with this bare id")
	older := c.String("older", "", "only what is older than this `time`: 90m, or 2026-03-01T12:00:00Z")
	c.IntVar(&c.oldest, "oldest", 0, "also print the `N` oldest items, with their ids, fields and errors")
	c.BoolVar(&c.list, "list", false, "print all items instead of the counts, one per line and unsorted")

	sorts := []pending.Sort{
		"", pending.Call, pending.Timer, pending.Schedule, pending.Waiting, pending.Holding, pending.Step, pending.Queued,
		pending.Postponed,
	}
	c.check(func() bool { return !slices.Contains(sorts, f.Sort) }, "--only: want "+sortNames)
	c.check(func() bool { return c.oldest < 0 }, "--oldest: want 1 or more")
	c.check(func() bool { return c.oldest > 0 && c.list }, "give only one of --oldest and --list")
	c.checks = append(c.checks, func() (err error) {
		f.Before, err = parseTime("older", *older)
		return err
	})
}

// keyFlag adds the flag --key. It takes a key as the commands print it.
func (c *command) keyFlag(key *string, usage string) {
	c.StringVar(key, "key", "", usage)
	c.checks = append(c.checks, func() error {
		plain, err := display.ParseKey(vnode.NewKeyOps[string]().ID(), *key)
		if *key != "" && len(plain) == 0 {
			return errors.New("--key is empty")
		}
		*key = string(plain)
		return err
	})
}

// each calls yield for the selected items. It refuses a type that neither the app nor an item has.
func (c *pendingCommand) each(
	ctx context.Context, s *cli.State, rec *backend.Record, yield func(*pending.Item) error,
) error {
	keys, err := keysOf(ctx, s, rec, c.filter.Key)
	if err != nil {
		return err
	}
	found, filter := false, c.filter
	for _, key := range keys {
		filter.Key = key
		err := agenda.Read(ctx, s.Objects, rec, filter, func(x *pending.Item) error {
			found = true
			return yield(x)
		})
		if err != nil {
			return err
		}
	}

	known, _ := agenda.Types(rec)
	isMeant := func(name string) bool { return name == filter.Type || steer.ForAnyKind(name) == filter.Type }
	isUntyped := c.filter.Type == "" || c.filter.Type == pending.SleepName || c.filter.Type == pending.ValueName
	if !found && !isUntyped && !slices.ContainsFunc(known, isMeant) {
		return fmt.Errorf("the app has no type %q; its types are %q", c.filter.Type, known)
	}
	return nil
}

func (c *pendingCommand) listAll(ctx context.Context, s *cli.State, rec *backend.Record) error {
	values := rendererOf(rec.Identity.StateShape)
	if c.json {
		return inLines(c.Out, func(lines *json.Encoder) error {
			return c.each(ctx, s, rec, func(x *pending.Item) error { return lines.Encode(newItem(x, values)) })
		})
	}
	out := bufio.NewWriter(c.Out)
	err := c.each(ctx, s, rec, func(x *pending.Item) error {
		_, err := fmt.Fprintln(out, newItem(x, values))
		return err
	})
	return errors.Join(err, out.Flush())
}

// pendingCounts is the result of sheaf pending.
type pendingCounts struct {
	Epoch  vnode.Epoch       `json:"epoch"`
	Types  []typeCount       `json:"types"`
	Keys   []agenda.KeyCount `json:"fullest_keys"`
	Oldest []item            `json:"oldest"`
	steering
}

type typeCount struct {
	agenda.Group
	Earliest string `json:"earliest"` // package json refuses times after the year 9999
}

func (c *pendingCommand) count(ctx context.Context, s *cli.State, rec *backend.Record) error {
	now := time.Now()
	census := agenda.NewCensus(now, fullestKeys, c.oldest)
	err := c.each(ctx, s, rec, func(x *pending.Item) error {
		census.Add(x)
		return nil
	})
	if err != nil {
		return err
	}

	result := pendingCounts{Epoch: rec.Epoch, Types: []typeCount{}, Keys: []agenda.KeyCount{}, Oldest: []item{}}
	result.steering = newSteering(steer.Of(s.Newest))
	for _, g := range census.Groups() {
		result.Types = append(result.Types, typeCount{*g, timeText(g.First)})
	}
	for _, k := range census.Keys() {
		result.Keys = append(result.Keys, agenda.KeyCount{Key: display.Text(k.Key), Count: k.Count})
	}
	values := rendererOf(rec.Identity.StateShape)
	for _, x := range census.Oldest() {
		result.Oldest = append(result.Oldest, newItem(&x, values))
	}
	return report(c.command, result, result.text(now, census.Keys()))
}

func (r *pendingCounts) text(now time.Time, keys []agenda.KeyCount) string {
	if len(r.Types) == 0 {
		return fmt.Sprintf("epoch %d: nothing is pending%s", r.Epoch, r.lines())
	}
	var text strings.Builder
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "epoch %d\n\nsort\ttype\tcount\tover 1m\tover 1h\tover 1d\toldest\n", r.Epoch)
	for _, g := range r.Types {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", g.Sort, cli.Text(g.Type), cli.Count(g.Count),
			cli.Count(g.OverMinute), cli.Count(g.OverHour), cli.Count(g.OverDay), ageText(now, g.First))
	}
	fmt.Fprintln(t, "\nfullest keys\tcount")
	for _, k := range keys {
		fmt.Fprintf(t, "%s\t%s\n", cli.Text(k.Key), cli.Count(k.Count))
	}
	_ = t.Flush() // a builder does not fail
	for _, x := range r.Oldest {
		fmt.Fprintf(&text, "\n%v", x)
	}
	if len(r.Oldest) > 0 {
		text.WriteString("\n")
	}
	return strings.TrimRight(text.String()+r.lines(), "\n")
}

func ageText(now, at time.Time) string {
	if at.After(now) {
		return "due " + timeText(at)
	}
	return now.Sub(at).Round(time.Second).String()
}
