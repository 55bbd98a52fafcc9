package work

import (
	"bytes"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// The drafts precede the places in the stored form of codec.go, so that a reader of all states finds them without
// decoding any other work. A list has its length before it.
//
//	their part  the number draftsPart, and the list of drafts
//	a draft     its transaction, step and fault as texts; its number, since, the two times of its lead, NotBefore,
//	            IsCommitted and its landing; the list of its layers
//	a layer     its scope, Deletes, and its state as a text; the lists Added, Ended, Stopped, Rows, Sends and Messages
//	an item     its place, and the item
//	a change    its verb and its type of keys; its collection, key and value as texts
//	a message   its output and its bytes as texts

const draftsPart = lastPlace + 1

// HasDraftsIn reports whether some encoded work has any.
func HasDraftsIn(flat []byte) bool {
	r := varint.NewReader(flat)
	r.Uint() // its orders
	return r.Len() > 0 && r.Uint() == uint64(draftsPart)
}

func appendDrafts(dst []byte, all []Draft) []byte {
	w := &varint.Writer{Buf: append(dst, byte(draftsPart))}
	writeList(w, all, (*Draft).write)
	return w.Buf
}

func (x *Draft) write(w *varint.Writer) {
	w.Str(x.Transaction.Encode())
	w.Str(x.Step)
	w.Str(x.Fault)
	w.Uint(x.Number)
	w.Uint(uint64(x.Since))
	w.Uint(uint64(x.Lead.At))
	w.Uint(uint64(x.Lead.Came))
	w.Uint(uint64(x.NotBefore))
	writeBool(w, x.IsCommitted)
	w.Uint(x.Landing)
	writeList(w, x.Layers, (*Layer).write)
}

func (x *Draft) read(r *varint.Reader) {
	x.Transaction = pending.ParseTransaction(string(r.Text()))
	x.Step = string(r.Text())
	x.Fault = string(r.Text())
	x.Number = r.Uint()
	x.Since = int64(r.Uint())
	x.Lead.At = int64(r.Uint())
	x.Lead.Came = int64(r.Uint())
	x.NotBefore = int64(r.Uint())
	x.IsCommitted = r.UpTo(1) == 1
	x.Landing = r.Uint()
	x.Layers = readList(r, (*Layer).read)
}

func (l *Layer) write(w *varint.Writer) {
	w.Uint(l.Scope)
	writeBool(w, l.Deletes)
	w.Text(l.State)
	writeList(w, l.Added, writeItem)
	writeList(w, l.Ended, writeText)
	writeList(w, l.Stopped, writeText)
	writeList(w, l.Rows, writeChange)
	writeList(w, l.Sends, writeItem)
	writeList(w, l.Messages, (*Message).write)
}

func (l *Layer) read(r *varint.Reader) {
	l.Scope = r.Uint()
	l.Deletes = r.UpTo(1) == 1
	if state := r.Text(); len(state) > 0 {
		l.State = bytes.Clone(state)
	}
	l.Added = readList(r, readItem)
	l.Ended = readList(r, readText)
	l.Stopped = readList(r, readText)
	l.Rows = readList(r, readChange)
	l.Sends = readList(r, readItem)
	l.Messages = readList(r, (*Message).read)
}

func (m *Message) write(w *varint.Writer) {
	w.Str(m.Output)
	w.Text(m.Bytes)
}

func (m *Message) read(r *varint.Reader) {
	m.Output = string(r.Text())
	m.Bytes = bytes.Clone(r.Text())
}

func writeChange(c *rows.Change, w *varint.Writer) {
	w.Uint(uint64(c.Verb))
	w.Uint(uint64(c.Keys))
	w.Str(c.Collection)
	w.Text(c.Key)
	w.Text(c.Value)
}

func readChange(c *rows.Change, r *varint.Reader) {
	c.Verb = rows.Verb(r.UpTo(uint64(rows.LastVerb)))
	c.Keys = rows.KeyType(r.UpTo(uint64(rows.LogKeys)))
	c.Collection = string(r.Text())
	c.Key = bytes.Clone(r.Text())
	c.Value = bytes.Clone(r.Text())
}

func writeItem(x *Item, w *varint.Writer) { w.Buf = x.append(append(w.Buf, byte(x.place))) }
func readItem(x *Item, r *varint.Reader)  { x.read(r, Place(r.UpTo(uint64(lastPlace)))) }

func writeText(text *string, w *varint.Writer) { w.Str(*text) }
func readText(text *string, r *varint.Reader)  { *text = string(r.Text()) }

func writeBool(w *varint.Writer, is bool) {
	if is {
		w.Uint(1)
	} else {
		w.Uint(0)
	}
}

func writeList[T any](w *varint.Writer, all []T, write func(*T, *varint.Writer)) {
	w.Uint(uint64(len(all)))
	for i := range all {
		write(&all[i], w)
	}
}

func readList[T any](r *varint.Reader, read func(*T, *varint.Reader)) (all []T) {
	for n := r.Count(1); n > 0 && !r.Failed(); n-- {
		var x T
		read(&x, r)
		all = append(all, x)
	}
	return all
}
