package histories_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/examples/internal/campaign"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/remote/transport"
)

type (
	kinds    struct{ Register *Register }
	Register struct{ Value int64 }
	// swap stores a value, and answers with the one before. Every fourth does so by way of a step.
	swap struct{ Value int64 }
	echo struct{ Value int64 }
)

func (s swap) Answer(t *entity.Turn, r *Register) (old int64, err error) {
	old = r.Value
	r.Value = s.Value
	if s.Value%4 == 0 {
		return entity.AskStep(t, "echo", echo{old}).Undo(nil).Wait()
	}
	return old, nil
}

func (e echo) Answer(*entity.Turn, *Register) (int64, error) { return e.Value, nil }

func TestMain(m *testing.M) { campaign.Main(m, runMember) }

// runMember serves requests until its instance ends. The argument is the cluster's [ports].
func runMember(c sheaf.Config, args []string) error {
	first, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	at, self := ports(first), numberOf(c.State.InstanceID)
	ctx := storehook.With(context.Background(), func(own backend.Objects) backend.Objects {
		slow := backendtest.NewFaults(own, 1)
		slow.Add(backendtest.Rule{Delay: 5 * time.Millisecond})
		return slow
	})
	ctx = storehook.WithTransport(ctx, func(cfg remote.TransportConfig) (remote.Transport, error) {
		own, err := transport.New(cfg)
		return linkedTransport{own, at, self}, err
	})
	c.Retain = 4 // so a member that wakes finds its records collected
	in, err := sheaf.Open(ctx, c, entity.NewApp[kinds]("registers", entity.Answers[swap](), entity.Answers[echo]()))
	if err != nil {
		return err
	}
	server := &http.Server{Addr: at.service(self), Handler: handlerOf(in), ReadHeaderTimeout: time.Minute}
	go func() {
		<-in.Done()
		_ = server.Close()
	}()
	return errors.Join(server.ListenAndServe(), in.Err())
}

func handlerOf(in *entity.Instance[kinds]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q request
		var got int64
		err := json.NewDecoder(r.Body).Decode(&q)
		if err == nil {
			got, err = q.run(r.Context(), in)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprint(w, got)
	}
}

type verb string

const (
	ask   verb = "Ask"   // swaps Value in
	get   verb = "Get"   // has no Value
	await verb = "Await" // waits for any value but Value
)

type request struct {
	Verb  verb
	ID    string
	Value int64
}

func (q request) run(ctx context.Context, in *entity.Instance[kinds]) (int64, error) {
	switch q.Verb {
	case ask:
		return entity.Ask(ctx, in, q.ID, swap{q.Value})
	case await:
		r, err := entity.Await(ctx, in, q.ID, func(r *Register) bool { return r.Value != q.Value })
		return r.Value, err
	default:
		r, err := entity.Get[Register](ctx, in, q.ID)
		if errors.Is(err, entity.ErrNotFound) {
			return 0, nil
		}
		return r.Value, err
	}
}

// linkedTransport is the real transport, which reaches each other member through a link of the test.
type linkedTransport struct {
	remote.Transport
	at   ports
	self int
}

func (l linkedTransport) Dial(all []remote.Member) {
	all = slices.Clone(all)
	for i := range all {
		all[i].Address = l.linkTo(all[i].Address)
	}
	l.Transport.Dial(all)
}

func (l linkedTransport) Probe(ctx context.Context, address string) (remote.Hello, error) {
	return l.Transport.Probe(ctx, l.linkTo(address))
}

func (l linkedTransport) linkTo(address string) string {
	for to := range members {
		if to != l.self && address == l.at.transport(to) {
			return l.at.link(l.self, to)
		}
	}
	return address
}
