package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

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
