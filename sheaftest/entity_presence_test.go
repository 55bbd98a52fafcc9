package sheaftest_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type Sheet struct {
	Editor string // the presence that has the lock
	Left   []string
}

type sheetEditor struct{ Name string }

var errSheetTaken = errors.New("somebody else edits")

func (sheetEditor) Join(t *entity.Turn, s *Sheet) error {
	if s.Editor != "" {
		return errSheetTaken
	}
	s.Editor = t.Presence()
	return nil
}

func (e sheetEditor) Leave(t *entity.Turn, s *Sheet) {
	s.Editor = ""
	s.Left = append(s.Left, e.Name+" as "+t.Presence())
}

func TestEntityHasPresences(t *testing.T) {
	app := entity.NewApp[struct{ Sheet *Sheet }]("sheets", entity.Joins[sheetEditor]())
	sheet := sheaftest.NewEntity[Sheet](t, app, "plan")

	ann, did, err := sheet.Join(sheetEditor{"ann"})
	if err != nil || sheet.State.Editor != ann || len(did.Sent) > 0 {
		t.Fatalf("the first join gives %q, %+v and %v, and the state %+v", ann, did, err, sheet.State)
	}
	if _, _, err := sheet.Join(sheetEditor{"eve"}); !errors.Is(err, errSheetTaken) {
		t.Fatalf("the second join gives %v", err)
	}
	if did := sheet.Leave(ann); len(did.Cancelled)+len(did.Ended) > 0 {
		t.Errorf("Leave has the effects %+v", did)
	}

	bob, _, _ := sheet.Join(sheetEditor{"bob"})
	did, _ = sheet.Run(func(t *entity.Turn, s *Sheet) error {
		t.EndPresence(s.Editor)
		t.EndPresence(ann)
		return nil
	})
	if !slices.Equal(did.Ended, []string{bob}) || len(did.Sent)+len(did.Cancelled) > 0 {
		t.Errorf("the kick has the effects %+v, want only the end of %s", did, bob)
	}
	sheet.Leave(bob)
	if want := []string{"ann as " + ann, "bob as " + bob}; !slices.Equal(sheet.State.Left, want) {
		t.Errorf("%q have left, want %q", sheet.State.Left, want)
	}
}
