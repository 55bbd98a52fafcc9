package receipt_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// I16: the caller is told that no try counts, so one that is late must not.
func TestPanicRefusesEarlierTriesAndNoLaterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		try := func() receipt.Ticket { return receipt.NewRequest("a", nil, time.Hour).Ticket(0, 7) }
		panicked := extension.Spent{Err: errors.New("it panicked")}
		late := try()
		<-time.After(time.Second)

		var book receipt.Book
		book.Add(try(), receipt.Outcome{Refused: panicked}, nil, 1)
		if _, settled := book.Settle(try()); settled {
			t.Error("a try after the panic does not run")
		}
		<-time.After(4 * time.Minute)
		seal(&book)
		if o, settled := book.Settle(late); !settled || o.Refused == nil {
			t.Errorf("an earlier try gets %v, %v, want the panic", o, settled)
		}

		book.Add(try(), receipt.Outcome{Answer: []byte("yes")}, nil, 2)
		<-time.After(10 * time.Minute)
		seal(&book)
		if o, settled := book.Settle(try()); !settled || string(o.Answer) != "yes" {
			t.Errorf("a try after the success gets %v, %v, want its answer", o, settled)
		}

		var other receipt.Book
		other.Add(try(), receipt.Outcome{Refused: fmt.Errorf("asked another app: %w", panicked)}, nil, 1)
		if _, settled := other.Settle(try()); !settled {
			t.Error("the error of a turn that only wraps a panic is not remembered")
		}
	})
}

// A client may mend or drop the line that has panicked, and send the others again with the same id.
func TestPanicOfTheFirstEventDoesNotFreeTheIDOfEventsThatCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		try := func(content string, index int) receipt.Ticket {
			return receipt.NewRequest("a", []byte(content), time.Hour).Ticket(index, 7)
		}
		panicked := receipt.Outcome{Refused: extension.Spent{Err: errors.New("it panicked")}}

		var book, restored receipt.Book
		book.Add(try("first", 0), panicked, nil, 1)
		book.Add(try("first", 1), panicked, nil, 1)
		if _, settled := book.Settle(try("first", 0)); settled {
			t.Error("a request of which nothing counts does not run anew")
		}
		book.Add(try("first", 2), receipt.Outcome{Answer: []byte("paid")}, nil, 1)
		for key, value := range book.After(0) {
			if err := restored.Load(key, value, 1); err != nil {
				t.Fatal(err)
			}
		}

		<-time.After(30 * time.Minute)
		for _, b := range []*receipt.Book{&book, &restored} {
			for index := range 3 {
				if o, _ := b.Settle(try("mended", index)); !errors.Is(o.Refused, receipt.ErrReused) {
					t.Errorf("event %d of another request gets %v, want ErrReused", index, o)
				}
			}
			if o, _ := b.Settle(try("first", 2)); string(o.Answer) != "paid" {
				t.Errorf("a repetition gets %v, want its answer", o)
			}
		}
	})
}
