//go:build slow

package live_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// The types of version 2, as its responses show them.
type (
	account struct{ Points, Cents, Spent, Matured int }
	coupon  struct{ Points int }
	order   struct {
		Saga                 progress
		Parcel, Note, Policy string
	}
	progress struct {
		Status string
		Steps  []struct{ Name string }
	}
)

const price = 7

// customer gives one command at a time to any member, and keeps books of those that were answered.
type customer struct {
	f       *fleet
	id      string
	rounds  [3]atomic.Int64 // by the version that has answered
	serving int             // the version that has answered last

	sent, answered int
	inDoubt        []command // met a member of version 1, and an earlier try may have counted
	want           account
	orders, open   []*purchase
	crossed        int // orders of version 2 that were decided under version 1
}

type command struct {
	path, body, key string
	isNew           bool // version 1 does not know it
	book            func(answer string)
}

type purchase struct {
	id, note  string
	cancelled bool
}

// round gives commands of both versions. It begins more orders than it decides, so some stay open.
func (c *customer) round() {
	c.give(command{path: "/customers/" + c.id + "/top-up", body: `{"Cents": 1}`, book: func(answer string) {
		c.want.Cents++
		c.serving, _ = strconv.Atoi(strings.TrimSpace(answer))
	}})
	c.give(command{path: "/customers/" + c.id + "/award", body: `{"Points": 1}`, isNew: true, book: func(string) {
		c.want.Points++
		c.want.Matured++
	}})
	c.place("")
	c.place(fmt.Sprint("note ", c.sent))
	if len(c.open) > 4 {
		c.decide()
	}
	c.rounds[c.serving].Add(1)
}

func (c *customer) place(note string) {
	p := &purchase{id: fmt.Sprint(c.id, "-", c.sent), note: note}
	input := fmt.Sprintf(`"Customer": %q, "Cents": %d`, c.id, price)
	if note != "" {
		input += fmt.Sprintf(`, "Note": %q`, note)
	}
	c.give(command{path: "/orders/" + p.id, body: `{"Input": {` + input + `}}`, isNew: note != "", book: func(string) {
		c.orders = append(c.orders, p)
		c.open = append(c.open, p)
	}})
}

// decide confirms or cancels the oldest open order.
func (c *customer) decide() {
	p := c.open[0]
	c.open = c.open[1:]
	if p.note != "" && c.serving == 1 {
		c.crossed++
	}
	if rand.N(4) == 0 {
		c.give(command{path: "/orders/" + p.id + "/cancel", body: `{}`, book: func(string) { p.cancelled = true }})
		return
	}
	pay := func(string) { c.want.Spent += price }
	c.give(command{path: "/orders/" + p.id + "/signal", body: `{"Step": "confirm"}`, book: pay})
}

// give repeats a command with one key, until its outcome is known or needs version 2.
func (c *customer) give(x command) {
	if x.key == "" {
		c.sent++
		x.key = fmt.Sprint(c.sent)
	}
	t, began := c.f.t, time.Now()
	for try := 0; !t.Failed(); try++ {
		m := c.f.members[rand.N(len(c.f.members))]
		switch status, body := m.request(http.MethodPost, x.path, x.key, x.body); {
		case status == http.StatusOK || status == http.StatusNoContent:
			c.answered++
			x.book(body)
			return
		case x.isNew && (status == http.StatusNotFound || status == http.StatusBadRequest):
			c.inDoubt = append(c.inDoubt, x)
			return
		case status != http.StatusServiceUnavailable || time.Since(began) > patience:
			t.Errorf("POST %s %s, try %d: %d %s", x.path, x.body, try, status, body)
		}
		<-time.After(50 * time.Millisecond)
	}
}

// finish needs version 2 on all members.
func (c *customer) finish() {
	for _, x := range c.inDoubt {
		c.give(x)
	}
	for len(c.open) > 0 {
		c.decide()
	}
}

// audit compares the entities with the books. It forgets the orders that are right.
func (c *customer) audit() error {
	for ; len(c.orders) > 0; c.orders = c.orders[1:] {
		var got order
		p := c.orders[0]
		if err := c.read("/orders/"+p.id, &got); err != nil {
			return err
		}
		if !p.endedAs(got) {
			return fmt.Errorf("order %+v is %+v", *p, got)
		}
	}
	var got account
	var credited coupon
	if err := errors.Join(c.read("/customers/"+c.id, &got), c.read("/coupons/"+c.id, &credited)); err != nil {
		return err
	}
	if got != c.want || credited.Points != c.want.Points {
		return fmt.Errorf("customer %s has %+v and the coupon %+v, want %+v", c.id, got, credited, c.want)
	}
	return nil
}

func (p *purchase) endedAs(o order) bool {
	insured := len(o.Saga.Steps) == 4 // it began under version 2
	switch {
	case o.Note != p.note || p.note != "" && !insured:
		return false
	case p.cancelled:
		return o.Saga.Status == "undone" && o.Parcel == "" && o.Policy == ""
	}
	return o.Saga.Status == "done" && o.Parcel == "parcel "+p.id && insured == (o.Policy == "policy "+p.id)
}

func (c *customer) read(path string, into any) error {
	body, err := c.f.members[0].get(path)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(body), into)
}
