//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

const lacksWord = "does not say what becomes of"

func creditStock(t *entity.Turn) error { return errorOf(entity.TellStep(t, "stock", credit{1})) }

func TestNoEffectHappensWithoutAWord(t *testing.T) {
	for name, c := range map[string]struct {
		undoCase
		answer string
	}{
		"a last command needs none": {undoCase{do: creditStock, stock: 1}, "<nil>"},
		"also after other steps": {undoCase{do: func(t *entity.Turn) error {
			_ = errorOf(claimStock(t, "stock"))
			return creditStock(t)
		}, stock: 2}, "<nil>"},
		"nor do those for which nothing waits": {undoCase{do: func(t *entity.Turn) error {
			entity.TellStep(t, "stock", credit{1})
			entity.CallStep(t, roomRequest{Text: "book"})
			return nil
		}, stock: 1, hotel: "book"}, "<nil>"},
		"nor does one that only reads": {undoCase{do: func(t *entity.Turn) error {
			_ = errorOf(entity.AskStep(t, "stock", Balance{}))
			_ = errorOf(entity.TellStep(t, "b", act{Name: "inner"}))
			return errFunds
		}, inner: func(t *entity.Turn) error {
			return errorOf(entity.CallStep(t, roomRequest{Text: "look"}).Undo(nil))
		}, hotel: "look"}, errFunds.Error()},

		"a check follows it": {undoCase{do: func(t *entity.Turn) error {
			_ = creditStock(t)
			return errFunds
		}, warning: lacksWord}, lacksWord},
		"also without a Wait": {undoCase{do: func(t *entity.Turn) error {
			entity.TellStep(t, "stock", credit{1})
			return errFunds
		}, warning: lacksWord}, lacksWord},
		"another step follows it": {undoCase{do: func(t *entity.Turn) error {
			return errors.Join(creditStock(t), creditStock(t))
		}, warning: lacksWord}, lacksWord},
		"another step runs beside it": {undoCase{do: func(t *entity.Turn) error {
			room := bookRoom(t, roomRequest{Text: "book"})
			return errors.Join(creditStock(t), errorOf(room))
		}, hotel: "book, void room 7", warning: lacksWord}, lacksWord},
		"another request runs beside it, and nothing waits for either": {undoCase{do: func(t *entity.Turn) error {
			entity.TellStep(t, "b", credit{1})
			entity.TellStep(t, "stock", credit{1})
			return nil
		}, warning: lacksWord}, lacksWord},
		"a question writes": {undoCase{do: func(t *entity.Turn) error {
			return errorOf(entity.AskStep(t, "stock", Deposit{1}))
		}, warning: lacksWord}, lacksWord},
		"the method ignores the fault, and its earlier steps are taken back": {undoCase{do: func(t *entity.Turn) error {
			_ = errorOf(claimStock(t, "stock"))
			_ = errorOf(entity.AskStep(t, "stock", Deposit{10}))
			entity.CallStep(t, roomRequest{Text: "book"}).Stays()
			return nil
		}, warning: lacksWord}, lacksWord},
		"its receiver would call": {undoCase{do: askInnerAndRefuse, inner: func(t *entity.Turn) error {
			return errorOf(bookRoom(t, roomRequest{Text: "book"}))
		}, warning: lacksWord}, lacksWord},
		"its receiver would send": {undoCase{do: askInnerAndRefuse, inner: func(t *entity.Turn) error {
			entity.Send(t, "stock", credit{1})
			return t.Sleep(time.Second)
		}, warning: lacksWord}, lacksWord},
		"its receiver would write in a last step": {
			undoCase{do: askInnerAndRefuse, inner: creditStock, warning: lacksWord}, lacksWord,
		},
		"a call is followed by a check": {undoCase{do: func(t *entity.Turn) error {
			entity.CallStep(t, roomRequest{Text: "book"})
			return errFunds
		}, warning: lacksWord}, lacksWord},
		"a call is followed by a Wait": {undoCase{do: func(t *entity.Turn) error {
			entity.CallStep(t, roomRequest{Text: "book"})
			return t.Sleep(time.Second)
		}, warning: lacksWord}, lacksWord},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				h := new(hotel)
				b.open(c.app(h))
				b.do(entity.Telling("stock", credit{100}))
				_, err := b.ask("a", act{Name: "do"})
				pass(time.Second)
				wantIn(t, "the answer", fmt.Sprint(err), c.answer)
				want(t, "a client sees the fault", c.answer == lacksWord && sheaf.Refusal(err) != nil, false)
				b.wantUndoCase(c.undoCase, h, 100)
			})
		})
	}
}

func askInnerAndRefuse(t *entity.Turn) error {
	return errors.Join(errorOf(entity.TellStep(t, "b", act{Name: "inner"})), errFunds)
}

// wantUndoCase compares the stock, which had some cents before, the hotel and the problems.
func (b *branch) wantUndoCase(c undoCase, h *hotel, before int) {
	b.t.Helper()
	want(b.t, "the stock", b.account("stock").Cents-before, c.stock)
	want(b.t, "the hotel", h.String(), c.hotel)
	if c.warning == "" {
		want(b.t, "the problems", b.allProblems(), "")
	}
	wantIn(b.t, "the problems", b.allProblems(), c.warning)
}

// A refusal would lose a command that has no caller, and would roll a turn back beside a step that stays.
func TestCommandThatLacksAWordWaitsForIt(t *testing.T) {
	for _, hasCaller := range []bool{false, true} {
		t.Run(fmt.Sprint(hasCaller), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				h := new(hotel)
				release := func(isMended bool) bankApp {
					return undoCase{do: func(t *entity.Turn) error {
						if hasCaller {
							_ = errorOf(entity.CallStep(t, roomRequest{Text: "book"}).Stays())
						} else {
							_ = errorOf(bookRoom(t, roomRequest{Text: "book"}))
						}
						step := entity.AskStep(t, "stock", Deposit{1})
						if isMended {
							step.Stays()
						}
						return errorOf(step)
					}}.app(h)
				}
				b.open(release(false))
				if hasCaller {
					b.peek("a", act{Name: "do"})
				} else {
					b.sendAll(entity.Telling("a", act{Name: "do"}))
				}
				pass(time.Minute)
				b.wantUndoCase(undoCase{hotel: "book", warning: lacksWord}, h, 0)

				b.restart(release(true), 0)
				pass(time.Minute)
				b.wantUndoCase(undoCase{stock: 1, hotel: "book"}, h, 0)
			})
		})
	}
}

func TestLastStepThatWasNotTheLastKeepsItsHold(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		h := new(hotel)
		b.open(undoCase{do: func(t *entity.Turn) error {
			began := t.Now()
			_ = errorOf(entity.TellStep(t, "b", act{"nap", "5s"}))
			if t.Now().Sub(began) > time.Second {
				return errFunds
			}
			return nil
		}}.app(h))
		answer := b.peek("a", act{Name: "do"})
		pass(time.Minute)
		want(t, "the answer", answer(), stillWaits)
		wantIn(t, "the problems", b.problems(), "has succeeded, and the method has then returned an error")
	})
}

func TestUndoingsRunRoundByRound(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		step := func(t *entity.Turn, id, naps string) entity.Step[struct{}] {
			return entity.TellStep(t, id, write("made")).Undo(func() { entity.TellStep(t, id, act{"nap", naps}) })
		}
		b.open(undoCase{do: func(t *entity.Turn) error {
			_ = errorOf(step(t, "network", "1s"))
			first, second := step(t, "machine 1", "10s"), step(t, "machine 2", "10s")
			return errors.Join(errorOf(first), errorOf(second), errFunds)
		}}.app(new(hotel)))

		began := time.Now()
		answer := b.begin("a", act{Name: "do"})
		pass(8 * time.Second)
		b.wantResults("network", "made")
		wantIn(t, "the answer", answer(), errFunds.Error())
		want(t, "the time", time.Since(began).Round(5*time.Second), 10*time.Second) // the machines go at once
		b.wantResults("network", "made, slept 1s")
	})
}
