//go:build slow

package main_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
)

type Lobby struct{ Left int }

type visitor struct{ Name string }

func (visitor) Join(*entity.Turn, *Lobby) error { return nil }
func (visitor) Leave(_ *entity.Turn, l *Lobby)  { l.Left++ }

func TestOperatorSeesAndEndsAPresence(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	app := entity.NewApp[struct{ Lobby *Lobby }]("lobbies", entity.Joins[visitor]())
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(state)}, app)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(context.Background()) })
	ann, err := entity.Join(t.Context(), in, "main", "", visitor{"ann"})
	if err != nil {
		t.Fatal(err)
	}

	run := on(t, state)
	run("pending").matches(t, `presence +Lobby.visitor +1 `)
	run("pending --list --only presence").
		matches(t, `^presence Lobby.visitor in Lobby/main, id 1, presence `+ann.ID()+`, since .*: \{"Name":"ann"\}\n$`)
	page := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	defer page.Close()
	call(t, "why", page.URL, "Lobby/main").matches(t, "has presences", "Leave runs once its connection is gone")

	run("drop-pending --key Lobby/main --id 1").matches(t, "its method Leave runs")
	<-ann.Context().Done()
	if why := context.Cause(ann.Context()); !errors.Is(why, entity.ErrPresenceEnded) {
		t.Errorf("the connection has ended with %v", why)
	}
	if _, err := entity.Await(t.Context(), in, "main", func(l *Lobby) bool { return l.Left == 1 }); err != nil {
		t.Error(err)
	}
}
