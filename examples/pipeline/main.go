// Command pipeline connects actors through durable state: one actor sends payments, vnodes keep what each card has spent, and another
// actor writes an alert for each thousand that a card has spent.
//
//	go run ./pipeline
//
// Kill it at any moment, also with kill -9, and start it again: the file of alerts lacks none, and has none twice.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
)

type payment struct {
	Card  int
	Euros int
}

// payments is the number of payments, and paymentAt returns each of them: they stand for a table, or a file, that can be read again.
const payments = 300_000

func paymentAt(n uint64) payment { return payment{Card: int(n % 1009), Euros: int(n * n % 97)} }

func cards(sink sheaf.Sink[string]) sheaf.App[int, payment, int] {
	alerts := sheaf.NewOutput[string]("alerts")
	return sheaf.App[int, payment, int]{
		Name:  "cards",
		KeyOf: func(p payment) int { return p.Card },
		Update: func(t *sheaf.Turn, spent *int, p payment) error {
			before := *spent
			if *spent += p.Euros; *spent/1000 > before/1000 {
				alerts.Emit(t, fmt.Sprintf("card %d has spent %d", p.Card, *spent))
			}
			return nil
		},
		Outputs: []sheaf.Outlet{alerts.To(sink)},
	}
}

// sender is an actor that sends the payments. After a crash it resumes after the last one that is sealed.
type sender struct {
	out *sheaf.Resumable[payment]
}

func (s sender) Receive(c actor.Context) {
	if c.Message() != "send" {
		return
	}
	for n := s.out.Sealed() + 1; n <= payments; n++ {
		must(s.out.Send(context.Background(), n, paymentAt(n)))
	}
	c.Respond("sent")
}

// writer is an actor that appends the alerts to a file, each after its position. So the file says how far it is.
type writer struct {
	name string
	file *os.File
	at   sheaf.MessagePosition // position of the last line
}

func (w *writer) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started: // also after a panic
		w.open()
	case sheaf.Messages[string]:
		if m.After == w.at {
			w.write(m)
		}
		c.Respond(w.at)
	case bridge.Resume:
		c.Respond(w.at)
	}
}

func (w *writer) open() {
	var err error
	w.file, err = os.OpenFile(w.name, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	must(err)
	text, err := os.ReadFile(w.name)
	must(err)
	lines := strings.SplitAfter(string(text), "\n")
	part := len(lines) - 1 // a crash may leave a part of a line
	must(w.file.Truncate(int64(len(text) - len(lines[part]))))
	if part > 0 {
		position, _, _ := strings.Cut(lines[part-1], " ")
		w.at, err = sheaf.ParseMessagePosition(position)
		must(err)
	}
}

func (w *writer) write(m sheaf.Messages[string]) {
	var lines bytes.Buffer
	for _, alert := range m.All {
		fmt.Fprintln(&lines, alert.Position, alert.Value)
	}
	_, err := w.file.Write(lines.Bytes())
	must(err)
	must(w.file.Sync())
	w.at = m.Last()
}

func main() {
	ctx, dir := context.Background(), filepath.Join(os.TempDir(), "sheaf-pipeline")
	must(os.MkdirAll(dir, 0o700))
	file := filepath.Join(dir, "alerts.txt")
	system := actor.NewActorSystem()
	alerts := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &writer{name: file} }))

	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Local(filepath.Join(dir, "state")), Epoch: 50 * time.Millisecond},
		cards(bridge.Resumer[string](system, alerts)))
	must(err)
	out, err := in.Resumable(ctx, "payments")
	must(err)
	till := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return sender{out} }))
	_, err = system.Root.RequestFuture(till, "send", time.Hour).Result()
	must(err)
	must(in.Close(ctx)) // returns when all alerts are written
	fmt.Println("the alerts are in", file)
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}
