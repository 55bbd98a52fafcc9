package storetool

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/render"
	"github.com/sheaf-go/sheaf/vnode"
)

// The columns that a flat export adds. SQL ignores case, so "id" would collide with a field ID.
const (
	idColumn    = "_id"
	rowColumn   = "_row"
	valueColumn = "_value"
)

// flatTable prints the entities of one kind, or the rows of one collection, as a table for SQL.
type flatTable struct {
	kind       string
	collection string // empty for the entities themselves

	values  render.Renderer
	ofMaps  bool // the rows are maps, whose keys are data and no columns
	lines   *json.Encoder
	printed int64
}

func (t *flatTable) isWanted() bool { return t.kind != "" || t.collection != "" }

// writeFlat prints a table as of a record's sealed epoch.
func (c *command) writeFlat(ctx context.Context, from lifecycle.Side, t flatTable, lines *json.Encoder) error {
	if err := t.find(from); err != nil {
		return err
	}
	t.lines = lines
	err := lifecycle.Export(ctx, from, c.meter.Show, func(e lifecycle.Joined) error {
		id, ofKind := strings.CutPrefix(string(e.Key), t.kind+"/")
		if !ofKind {
			return nil
		}
		if err := t.printEntity(display.Text(id), e); err != nil {
			return fmt.Errorf("entity %.200q: %w", e.Key, err)
		}
		return nil
	})
	if err == nil && t.printed == 0 { // a query would only say that a column is missing
		name := strings.TrimSuffix(t.kind+"."+t.collection, ".")
		fmt.Fprintf(c.Notes, "sheaf: %s is empty at epoch %d\n", cli.Text(name), from.Record.Epoch)
	}
	return err
}

// find checks the names that the flags have given, and completes them.
func (t *flatTable) find(in lifecycle.Side) error {
	id := in.Record.Identity
	if !pending.HasEntities(in.Record) {
		return fmt.Errorf("app %q has no entities: leave out --kind and --collection", id.App)
	}
	if id.StateCodec != vnode.CBOR[int]().ID() {
		return fmt.Errorf("only the program can read its codec %q: leave out --kind and --collection", id.StateCodec)
	}
	if kinds := agenda.Kinds(in.Record); t.kind != "" && !slices.Contains(kinds, t.kind) {
		return fmt.Errorf("the app has no kind %.100q; its kinds are %q", t.kind, kinds)
	}
	t.values = rendererOf(id.StateShape)
	if t.collection == "" {
		return nil
	}

	all := codec.Collections(id.StateShape)
	meant := slices.DeleteFunc(slices.Clone(all), func(full string) bool { return !t.means(full) })
	if len(meant) == 0 {
		name := strings.TrimPrefix(t.kind+"."+t.collection, ".")
		return fmt.Errorf("the app has no collection %.200q; its collections are %q", name, all)
	}
	if len(meant) > 1 {
		return fmt.Errorf("several kinds have a collection %.100q: give one of %q", t.collection, meant)
	}
	t.kind, t.collection, _ = strings.Cut(meant[0], ".")
	t.ofMaps = codec.CommandTypes(id.StateShape)[codec.RowsOf+meant[0]] == ""
	return nil
}

// means reports whether the flags fit a collection, such as "Order.lines".
func (t *flatTable) means(full string) bool {
	kind, name, _ := strings.Cut(full, ".")
	return (t.kind == "" || t.kind == kind) && (t.collection == name || t.collection == full)
}

func (t *flatTable) printEntity(id string, e lifecycle.Joined) error {
	if t.collection != "" {
		return t.printRows(id, e)
	}
	state, err := t.values.Own(e.Value)
	if err != nil || state == nil { // a deleted entity keeps its key while its calls are pending
		return err
	}
	return t.print(map[string]any{idColumn: id}, state)
}

func (t *flatTable) printRows(id string, e lifecycle.Joined) error {
	all, err := t.values.Collections(e.Rows)
	if err != nil {
		return err
	}
	c := all[display.Text(t.collection)]
	found, err := c.From("")
	if err != nil {
		return err
	}
	for _, stored := range found {
		row := c.Show(stored)
		if err := t.print(map[string]any{idColumn: id, rowColumn: row.Key}, row.Value); err != nil {
			return err
		}
	}
	return nil
}

// print adds the fields of a value to the columns that say whose it is.
func (t *flatTable) print(columns map[string]any, value any) error {
	fields, isObject := value.(map[string]any)
	_, hasID := fields[idColumn] // a tag can give a field such a name
	_, hasRow := fields[rowColumn]
	if isObject && !t.ofMaps && !hasID && !hasRow {
		maps.Copy(columns, fields)
	} else {
		columns[valueColumn] = value
	}
	t.printed++
	return t.lines.Encode(columns)
}
