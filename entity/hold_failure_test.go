//go:build slow

package entity_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestCompensationEntersAFullQueue(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(slowService(10*time.Second, entity.Final(errFunds)), repertoire{
			"buy": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				_, _ = entity.AskStep(t, "stock", write("claimed")).Stays().Wait()
				_, err := entity.CallStep(t, payment{"x"}).Stays().Wait()
				entity.TellStep(t, "stock", write("restocked")).Stays()
				return "", err
			},
		}, entity.Applies[credit]()))
		b.peek("a", act{Name: "buy"})
		b.peek("stock", act{"nap", "20s"})
		for range 1000 {
			_, err := b.sender.Send(t.Context(), entity.Telling("stock", credit{1}))
			must(t, err)
		}
		pass(30 * time.Second)
		b.wantResults("stock", "claimed, slept 20s, restocked")
	})
}

func TestCompensationSurvivesACycle(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		all := relaying()
		all["buy"] = func(t *entity.Turn, _ *Account, stock string) (string, error) {
			_, _ = entity.AskStep(t, stock, write("claimed")).Stays().Wait()
			_ = t.Sleep(3 * time.Second)
			entity.TellStep(t, stock, write("restocked")).Stays()
			return "", errFunds
		}
		b.open(stepsApp(nil, all))
		lost := 0
		for i := range 10 {
			cart, stock := fmt.Sprint("cart", i), fmt.Sprint("stock", i)
			b.peek(cart, act{"buy", stock})
			b.peek(stock, act{"relay", cart + ":0s"})
			pass(10 * time.Second)
			if !slices.Contains(b.account(stock).Results, "restocked") {
				lost++
			}
		}
		want(t, "lost compensations of 10", lost, 0)
	})
}

func TestCycleLosesTheCommandWithOneStep(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		all := repertoire{
			"move": func(t *entity.Turn, _ *Account, player string) (string, error) {
				_, _ = entity.AskStep(t, "referee"+player, act{"nap", "3s"}).Stays().Wait()
				return entity.AskStep(t, player, write("won")).Stays().Wait()
			},
			"look": func(t *entity.Turn, _ *Account, game string) (string, error) {
				return entity.AskStep(t, game, write("seen")).Stays().Wait()
			},
		}
		b.open(stepsApp(nil, all))
		for i := range 10 {
			game, player := fmt.Sprint("game", i), fmt.Sprint("player", i)
			move, look := b.peek(game, act{"move", player}), b.peek(player, act{"look", game})
			pass(10 * time.Second)
			want(t, "the move", move(), "won")
			wantIn(t, "the look", look(), "in a cycle")
		}
	})
}

func TestRefusedStepWithoutWaitIsARejectedEvent(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"do": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.TellStep(t, "b", Transfer{To: "c", Cents: 5}).Stays()
			return "done", nil
		}}, entity.Applies[credit]()))
		want(t, "the answer", b.peek("a", act{Name: "do"})(), "done")
		want(t, "the rejected events", b.in.Status().Rejected.Count, 1)
	})
}

func TestOperatorInterruptsAfterAFailedStep(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := slowService(10*time.Second, nil)
		b.open(stepsApp(s, repertoire{"poll": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			_, _ = entity.TellStep(t, "b", Transfer{To: "c", Cents: 5}).Stays().Wait() // fails, and is optional
			for i := range 20 {
				if _, err := entity.CallStep(t, payment{fmt.Sprint(i)}).Stays().Wait(); err != nil {
					return "", err
				}
			}
			return "all 20 calls were made", nil
		}}, entity.Applies[credit]()))
		answer := b.peek("a", act{Name: "poll"})
		pass(3 * time.Second)
		operator{b}.orderSort("a", pending.Holding, "by hand")
		pass(5 * time.Minute)
		wantIn(t, "the answer", answer(), "by hand")
	})
}

func TestInterruptionGoesBeforeAnOrdinaryFailure(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(_ context.Context, memo string, _ int) (string, error) {
			<-time.After(5 * time.Second)
			if memo == "first card" {
				return "", entity.Final(errFunds)
			}
			return "charged " + memo, nil
		}}
		b.open(stepsApp(s, repertoire{"pay": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			got, err := entity.CallStep(t, payment{"first card"}).Stays().Wait()
			if errors.Is(err, errFunds) {
				return entity.CallStep(t, payment{"second card"}).Stays().Wait()
			}
			return got, err
		}}))
		answer := b.peek("sender", act{Name: "pay"}.asStep())
		want(t, "it is interrupted", b.halt("sender"), true)
		pass(time.Minute)
		wantIn(t, "the answer", answer(), "halted")
	})
}

func TestStuckHolderIsNotInterrupted(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"do": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			_ = t.Sleep(0)
			panic("bug")
		}}))
		answer := b.peek("sender", act{Name: "do"}.asStep())
		b.halt("sender")
		pass(time.Minute)
		want(t, "the answer", answer(), stillWaits)
	})
}

func TestBusyFromAServiceIsFinal(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(context.Context, string, int) (string, error) {
			return "", entity.Final(fmt.Errorf("charged, but the other app says: %w", entity.ErrBusy))
		}}
		b.open(stepsApp(s, relaying()))
		for range 2 {
			_, err := entity.AskOnce(t.Context(), b.in, sheaf.Once{ID: "1"}, "a", act{"pay", "x"})
			want(t, "it is ErrBusy", errors.Is(err, entity.ErrBusy), false)
		}
		calls, _ := s.counts()
		want(t, "the ids of calls for one request id", calls, 1)
	})
}

func TestLateReplyIsErased(t *testing.T) {
	for _, steps := range []bool{false, true} {
		t.Run(fmt.Sprint("steps ", steps), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				const secret = "Qz7#kLp9$Xw2vB"
				b.open(stepsApp(nil, repertoire{"tell": func(t *entity.Turn, a *Account, _ string) (string, error) {
					if steps {
						_ = t.Sleep(0)
					}
					return a.Results[0], nil
				}}))
				b.peek("a", write(secret))
				want(t, "the answer", b.peek("a", act{Name: "tell"})(), secret)
				b.do(entity.Telling("a", Shut{}))
				must(t, b.in.Erase(t.Context()))
				var keys []string
				must(t, b.objects.List(t.Context(), "", func(key string, _ int64) bool { keys = append(keys, key); return true }))
				for _, key := range keys {
					if data, _ := b.objects.Get(t.Context(), key, backend.Range{}); bytes.Contains(data, []byte(secret)) {
						t.Errorf("%s has the deleted data", key)
					}
				}
			})
		})
	}
}

// The reason names other entities, which may be those of other users. So only the log has it.
func TestBusyIsStatus503(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, relaying()))
		mux := http.NewServeMux()
		core, logged := observer.New(zap.InfoLevel)
		mux.Handle("POST /{id}", web.Ask[act](b.in, web.Config[entity.Event]{Logger: zap.New(core)}))
		for _, key := range []string{"", "k"} {
			const cycle = `{"Name":"relay","Arg":"b:a:0s"}`
			r := httptest.NewRequestWithContext(t.Context(), "POST", "/a", strings.NewReader(cycle))
			r.Header.Set("Content-Type", "application/json")
			if key != "" {
				r.Header.Set("Idempotency-Key", key)
			}
			w := httptest.NewRecorder()
			mux.ServeHTTP(w, r)
			want(t, "the status", w.Code, http.StatusServiceUnavailable)
			wantIn(t, "the body", w.Body.String(), `"code":"unavailable"`)
			want(t, "the body has the reason", strings.Contains(w.Body.String(), "cycle"), false)
			wantIn(t, "the log", fmt.Sprint(logged.TakeAll()), "in a cycle")
		}
	})
}
