package receipt_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// I16: a try may panic or meet a busy entity after its calls, and the next may come in the same millisecond.
func TestNoTwoTurnsNameTheSameWork(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random, named := rand.New(rand.NewPCG(seed, 1)), map[string]int{}
			clock := receipt.Clock{}.Resume(time.Now().UnixMilli())
			book := reloaded(t, &receipt.Book{}, clock)
			for step := range 100 {
				minutes := []int{0, 0, 0, 2, 7, 30, 61, 70}[random.IntN(8)]
				<-time.After(time.Duration(minutes) * time.Minute)
				switch now := time.Now().UnixMilli(); random.IntN(6) {
				case 0:
					clock = clock.Resume(now)
					book = reloaded(t, book, clock)
				case 1, 2: // the coordinator's machine may be minutes off
					clock = clock.Seal(now+random.Int64N(240_000)-120_000, 0)
					book.Follow(clock)
				}

				keep := []time.Duration{time.Hour, time.Hour, time.Second}[random.IntN(3)]
				try := receipt.NewRequest("a", nil, keep).Ticket(0, 7)
				if _, settled := book.Settle(try); settled {
					continue
				}
				work := book.Work(try)
				if before, is := named[work]; is {
					t.Fatalf("seed %d: steps %d and %d name the same work", seed, before, step)
				}
				named[work] = step
				switch random.IntN(3) {
				case 0:
					book.Add(try, receipt.Outcome{}, nil, 1)
				case 1:
					book.Add(try, receipt.Outcome{Refused: extension.Spent{Err: errors.New("it panicked")}}, nil, 1)
				default:
					book.Spend(book.ClaimOf(try), 1)
				}
			}
		})
	}
}

// reloaded returns the book of a new activation.
func reloaded(t *testing.T, b *receipt.Book, clock receipt.Clock) *receipt.Book {
	t.Helper()
	var loaded receipt.Book
	for key, value := range b.After(0) {
		if err := loaded.Load(key, value, 1); err != nil {
			t.Fatal(err)
		}
	}
	loaded.Follow(clock)
	return &loaded
}

func TestSpentTryLeavesTheAnswerOfAnEarlierRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b receipt.Book
		b.Add(ticket("a"), receipt.Outcome{Answer: []byte("yes")}, nil, 1)
		<-time.After(time.Hour)
		late := ticket("a")
		<-time.After(time.Second)
		b.Spend(ticket("a"), 2)
		wantOutcome(t, &b, ticket("a"), "", nil)
		wantOutcome(t, &b, late, "yes", nil)
	})
}

func TestClockGoesOnIfTheMachineIsSetBack(t *testing.T) {
	clock := receipt.Clock{}.Resume(9000).Seal(1000, 0).Seal(1500, 0)
	if clock.Sealed != 9500 {
		t.Errorf("the clock is %+v, want that it shows 9500", clock)
	}
}

func TestCredentialsGuardAReceiptAndNameNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := func(id, credentials string) receipt.Ticket {
			ctx := receipt.WithCredentials(t.Context(), credentials)
			return receipt.NewRequest(id, nil, time.Hour).From(ctx).Ticket(0, 7)
		}
		b := &receipt.Book{}
		if b.Work(from("a", "ann")) != b.Work(from("a", "bob")) {
			t.Error("a refreshed token names other work")
		}
		b.Add(from("a", "ann"), receipt.Outcome{Answer: []byte("yes")}, nil, 1)
		b.Add(ticket("older"), receipt.Outcome{Answer: []byte("once")}, nil, 1)

		b = reloaded(t, b, receipt.Clock{})
		wantOutcome(t, b, from("a", "ann"), "yes", nil)
		wantOutcome(t, b, from("a", "bob"), "", receipt.ErrOtherCredentials)
		wantOutcome(t, b, from("a", ""), "", receipt.ErrOtherCredentials)
		wantOutcome(t, b, from("older", "ann"), "once", nil)
	})
}
