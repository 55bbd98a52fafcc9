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
		if o, settled := book.Settle(late); !settled || o.Refused == nil {
			t.Errorf("an earlier try gets %v, %v, want the panic", o, settled)
		}

		book.Add(try(), receipt.Outcome{Answer: []byte("yes")}, nil, 2)
		<-time.After(10 * time.Minute) // the receipt of the panic is swept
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
