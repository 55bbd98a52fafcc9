//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/query"
)

// This file says for each app of a pipeline what its tables must hold.

// lineOf is concat_ws(' ', …) of SQL. A number that is too large for SQLite is a text of 20 digits there.
func lineOf(values ...any) string {
	for i, v := range values {
		if n, is := v.(uint64); is && n > math.MaxInt64 {
			values[i] = fmt.Sprintf("%020d", n)
		}
	}
	return strings.TrimSuffix(fmt.Sprintln(values...), "\n")
}

func (j *job) streamTables() mirrorTables {
	return mirrorTables{
		open: func(ctx context.Context, e query.Engine) (*query.DB, error) {
			return query.Open(ctx, j.in, e, `CREATE INDEX by_count ON states (Tally_Count)`)
		},
		queries: []string{`SELECT concat_ws(' ', _id, Version, Tally_Count, Tally_Sum, Drawn) FROM states`},
		stored: func(ctx context.Context, e sheaf.Epoch) (lines []string, _ error) {
			scan := j.in.At(ctx, e)
			for key, h := range scan.All() {
				lines = append(lines, lineOf(key, h.Version, h.Tally.Count, h.Tally.Sum, h.Drawn))
			}
			return lines, scan.Err()
		},
	}
}

const (
	signedRack = "signed" // it gets the commands whose replies a query must have
	markedRack = "marked" // it has the marker for a time

	erasedMarker = "Mallory-Marker"
)

// shopTables takes the rows that a rack must have from the maps in its state.
func (c *clerk) shopTables() mirrorTables {
	// The racks of the trials have rows that are in no map.
	ids := []string{keptRack, trimmedRack, mortalRack, askedRack, signedRack}
	where := ` WHERE _id IN ('` + strings.Join(ids, `', '`) + `')`
	queries := []string{`SELECT concat_ws(' ', 'rack', _id, Turns) FROM rack` + where}
	if c.r.racks != nil {
		queries = append(queries,
			`SELECT concat_ws(' ', 'index', _id, substr(_row, 1, 2) + 0, Salt, Revision) FROM rack_index`+where,
			`SELECT concat_ws(' ', 'log', _id, _row, Salt, Revision) FROM rack_log`+where)
	}
	if !c.r.shopIsAlone {
		queries = append(queries, `SELECT concat_ws(' ', 'account', _id, Turns, Cents, Revision) FROM account`)
	}

	revision := c.r.bank.releases.revision(c.settings.version).Revision
	stored := func(ctx context.Context, e sheaf.Epoch) (lines []string, _ error) {
		err := c.reader.statesAt(ctx, e, func(id string, state any) {
			if a, is := state.(*Account); is {
				lines = append(lines, lineOf("account", id, a.Turns, a.Cents, a.Revision))
			}
			if s, is := state.(*Rack); is && slices.Contains(ids, id) {
				lines = append(lines, s.lines(id, revision)...)
			}
		})
		return lines, err
	}
	return mirrorTables{open: c.reader.openMirror, queries: queries, stored: stored, command: c.signRack}
}

func (s *Rack) lines(id string, revision int) []string {
	lines := []string{lineOf("rack", id, s.Turns)}
	for title, salt := range s.Index {
		lines = append(lines, lineOf("index", id, title, salt, revision))
	}
	for n, salt := range s.Log {
		lines = append(lines, lineOf("log", id, int64(n), salt, revision))
	}
	return lines
}

func (r readerOf[U]) openMirror(ctx context.Context, e query.Engine) (*query.DB, error) {
	return query.Open(ctx, r.in, e, `CREATE INDEX by_turns ON rack (Turns)`)
}

func (r readerOf[U]) statesAt(ctx context.Context, e sheaf.Epoch, each func(id string, state any)) error {
	scan := r.in.At(ctx, e)
	for key, s := range scan.All() {
		for _, state := range reflect.ValueOf(s.Of).Fields() {
			if !state.IsNil() {
				each(entity.ID(key), state.Interface())
			}
		}
	}
	return scan.Err()
}

// sign changes some rows, and replies with the turns of its rack.
type sign struct {
	Work stow
	Text string // of one more row, unless it is empty
}

func (c sign) Answer(t *entity.Turn, s *Rack) (int, error) {
	if c.Text != "" {
		entity.Append(t, rackLog, Volume{Text: c.Text})
	}
	err := c.Work.Apply(t, s)
	return s.Turns, err
}

// signRack gives a command to any member.
func (c *clerk) signRack(ctx context.Context) func(lines []string) error {
	members := c.opened()
	if c.r.racks == nil || c.trial || len(members) == 0 || c.draw(2) == 0 {
		return nil
	}
	other := oneOf(c.chance, members...).program.(*clerk)
	turns, err := entity.Ask(ctx, other.shop, signedRack, sign{Work: stow{Seed: uint64(c.draw(1 << 30)), Changes: 3}})
	if err != nil {
		return nil
	}
	return func(lines []string) error {
		var shown int
		for _, line := range lines {
			_, _ = fmt.Sscanf(line, "rack "+signedRack+" %d", &shown) // no other line matches
		}
		if shown < turns {
			return fmt.Errorf("has %d turns of a rack, and %s has replied with %d before", shown, other.p.name, turns)
		}
		return nil
	}
}

// leaveMarker puts a text into the files of each mirror, and deletes it from the app; see searchMirrors.
func (r *pipeline) leaveMarker() {
	if !r.erases || r.racks == nil {
		return
	}
	tell := func(what string, command sign) {
		r.awaitAtAClerk(what, func(c *clerk, ctx context.Context) error {
			_, err := entity.Ask(ctx, c.shop, markedRack, command)
			return errors.Join(err, c.p.instance().Flush(ctx))
		})
	}

	// It is long enough to have pages of its own in SQLite, which no later row overwrites.
	tell("the marker is stored", sign{Text: strings.Repeat(erasedMarker, 2000)})
	r.shop.awaitEachMirror("each mirror has the marker", func(a *analyst) error {
		_, err := a.look(a.p.ctx)
		if err == nil && !a.hasMarker() {
			return fmt.Errorf("the files of %s lack the marker", a.p.name)
		}
		return err
	})
	tell("the marker is deleted", sign{Work: stow{Deletes: true}})
}
