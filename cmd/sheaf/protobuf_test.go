//go:build slow

package main_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

type Parcel struct {
	Label   *typepb.Field
	Scanned []*timestamppb.Timestamp
}

type (
	parcels struct{ Parcel *Parcel }
	stick   struct{ Label *typepb.Field }
	scan    struct{ At *timestamppb.Timestamp }
)

func (c stick) Answer(t *entity.Turn, p *Parcel) (Parcel, error) {
	p.Label = c.Label
	entity.SendAfter(t, time.Hour, t.ID(), scan{&timestamppb.Timestamp{Seconds: 120}})
	return *p, nil
}

func (c scan) Apply(_ *entity.Turn, p *Parcel) error {
	p.Scanned = append(p.Scanned, c.At)
	if p.Label == nil {
		return errors.New("it has no label")
	}
	return nil
}

const fragile = `"Label":{"kind":"TYPE_STRING","name":"fragile"}`

func parcelApp() sheaf.App[string, entity.Event, entity.State[parcels]] {
	return entity.NewApp[parcels]("parcels", entity.Answers[stick](), entity.Applies[scan]())
}

func TestCommandsShowMessagesAsProtobufsJSON(t *testing.T) {
	t.Parallel()
	store := func(name string) string {
		label := &typepb.Field{Kind: typepb.Field_TYPE_STRING, Name: name}
		return makeState(t, parcelApp(),
			entity.Asking("1", stick{label}), entity.Telling("1", scan{&timestamppb.Timestamp{Seconds: 60}}))
	}
	run := on(t, store("fragile"))
	run("get Parcel/1").prints(t, fragile, `"Scanned":["1970-01-01T00:01:00Z"]`)
	run("export").prints(t, fragile)
	run("pending --list").prints(t, `{"At":"1970-01-01T00:02:00Z"}`)
	run("diff --other", store("heavy")).prints(t, `Of.Parcel.Label.name: "fragile" → "heavy"`)
}

func TestLetterWithAMessageIsReadableAndReplayed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	folder, err := backend.OpenURL(t.Context(), "file://"+filepath.ToSlash(dir))
	noError(t, err)
	app := parcelApp()
	app.RejectTo = sheaf.NewOutput[sheaf.DeadLetter[entity.Event]]("dead")
	app.Outputs = append(app.Outputs, app.RejectTo.To(files.NewSink[sheaf.DeadLetter[entity.Event]](folder.Objects())))
	in, err := sheaf.Open(t.Context(), sheaf.Config{Epoch: 10 * time.Millisecond}, app)
	noError(t, err)
	t.Cleanup(func() { noError(t, errors.Join(in.Close(context.Background()), folder.Close())) })
	sender, err := in.Producer(t.Context(), "desk")
	noError(t, err)
	mux := http.NewServeMux()
	mux.Handle("POST /events", web.Events(in, web.Config[entity.Event]{}))
	mux.Handle("PUT /{id}", web.Ask[stick](in, web.Config[entity.Event]{}))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	b := &servedBank{t: t, sender: sender, dir: dir, command: []string{"send", "--url", server.URL + "/events"}}

	at := &timestamppb.Timestamp{Seconds: 60}
	b.tell(entity.Telling("1", scan{at}))
	letter := b.letters(1)
	if !strings.Contains(letter, `{"At":"1970-01-01T00:01:00Z"}`) {
		t.Errorf("got the letter %s", letter)
	}
	reply := httptest.NewRecorder()
	body := strings.NewReader("{" + fragile + "}")
	mux.ServeHTTP(reply, httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/1", body))
	if text, _ := io.ReadAll(reply.Body); !strings.Contains(string(text), fragile) {
		t.Errorf("got the reply %s", text)
	}
	b.send(fileWith(t, letter)).want(t, 0)
	got, err := entity.Get[Parcel](t.Context(), in, "1")
	if err != nil || len(got.Scanned) != 1 || !proto.Equal(got.Scanned[0], at) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestMessageThatLosesAFieldNeedsAStep(t *testing.T) {
	t.Parallel()
	type (
		older struct{ Took *durationpb.Duration }
		newer struct{ Took *wrapperspb.Int64Value }
	)
	keyOf := func(e string) string { return e }
	state := makeState(t, sheaf.App[string, string, older]{
		Name: "laps", KeyOf: keyOf,
		Update: func(_ *sheaf.Turn, s *older, _ string) error {
			s.Took = durationpb.New(1500 * time.Millisecond)
			return nil
		},
	}, "a")
	on(t, state)("get a").prints(t, `"Took":"1.500s"`)

	config := sheaf.Config{State: backend.Local(state)}
	app := sheaf.App[string, string, newer]{
		Name: "laps", KeyOf: keyOf, Version: 1, Update: func(*sheaf.Turn, *newer, string) error { return nil },
	}
	if _, err := sheaf.Open(t.Context(), config, app); !strings.Contains(fmt.Sprint(err), "Took.#2 int32 is gone") {
		t.Fatalf("got %v without a step", err)
	}
	app.Migrations = append(app.Migrations, sheaf.MigrateFrom(0, func(s older) newer {
		return newer{wrapperspb.Int64(s.Took.AsDuration().Milliseconds())}
	}))
	in, err := sheaf.Open(t.Context(), config, app)
	noError(t, err)
	sender, err := in.Producer(t.Context(), "desk")
	noError(t, err)
	_, err = sender.Send(t.Context(), "b") // so that the new version seals an epoch
	noError(t, errors.Join(err, in.Close(t.Context())))
	on(t, state)("get a").prints(t, `"Took":"1500"`)
}
