package sheaftest

import (
	"maps"
	"reflect"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Rows returns copies of all rows that an entity has in a collection. To give it rows, pass a function
// that puts them to [Entity.Run]. In a [Cluster], call entity.Read with one of its members.
func Rows[S any, K ~string | ~int | ~int64, V any](e *Entity[S], c *entity.Collection[S, K, V]) (all map[K]V) {
	e.t.Helper()
	_, _ = e.Run(func(t *entity.Turn, _ *S) error { // it refuses nothing, and a fault ends the test
		all = maps.Collect(c.Range(t, entity.Span[K]{}))
		return nil
	})
	return all
}

// joinRows moves the rows from the pages among some encoded states into their entities, where a plain
// program has them. The numbers of pages and the eras of logs differ from run to run.
func (a subject[K, E, S]) joinRows(encoded map[K]string) error {
	extension := extensionOf(&a.App)
	if extension == nil {
		return nil
	}
	byKey := any(encoded).(map[string]string) // as the keys of entities are
	pages, owners := rows.PageMap{}, map[string]*S{}
	for key, b := range byKey {
		state, err := a.decode(b)
		if err != nil {
			return err
		}
		switch stored := *extension.Hooks.Rows(state); {
		case stored == nil:
		case rows.IsPage(key):
			pages[key] = *stored
			delete(byKey, key)
		default:
			owners[key] = state
		}
	}

	for key, state := range owners {
		field := reflect.ValueOf(state).Elem().FieldByName("Pending") // S is an entity.State
		pending, _ := reflect.TypeAssert[*work.Pending](field.Addr())
		err := join(key, pending, extension.Hooks.Rows(state), pages)
		if err != nil {
			return err
		}
		if byKey[key], err = a.encode(state); err != nil {
			return err
		}
	}
	return nil
}

// join is joinRows for the fields of one entity.
func join(key string, pending *work.Pending, head **[]byte, pages rows.PageMap) error {
	// A plain program has all its timers in its pending work, and none as rows.
	if err := scan.Unshelve(key, pending, head, pages); err != nil || *head == nil {
		return err
	}

	flat, err := rows.Whole{Owner: key, Head: **head, Pages: pages}.Flat()
	*head = &flat
	return err
}
