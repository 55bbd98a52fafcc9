// Command member is one process of the drill: a member, the client or the view. The drill controls
// it by HTTP, and closes it with SIGTERM.
package main

import (
	"context"
	"flag"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
	"github.com/sheaf-go/sheaf/view"
)

var (
	config  = flag.String("config", "", "TOML file, whose instance id also says what the process is")
	control = flag.String("control", "", "address for the drill's requests")
	folder  = flag.String("folder", "", "folder of the outputs, and of the end of the log")
	began   = flag.Int64("began", 0, "when the log began, in milliseconds since 1970")
	reads   = flag.Bool("reads", true, "attach the log")
	totals  = flag.Bool("totals", false, "have a result")
	opening = flag.Duration("opening", patience, "time for the start")
)

// patience limits the close.
const patience = time.Minute

func check(err error) {
	if err != nil {
		log.Fatal(drill.Ended, err)
	}
}

func must[T any](x T, err error) T {
	check(err)
	return x
}

func main() {
	flag.Parse()
	log.SetFlags(0)
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	cfg := sheaf.Config{
		State: must(backend.Load(*config)),
		Log:   sheaf.Slog(slog.New(slog.NewTextHandler(os.Stderr, nil))),
	}
	starting, cancel := context.WithTimeout(running, *opening)
	defer cancel()

	switch id := cfg.State.InstanceID; id {
	case drill.View:
		routeView(must(view.Open(starting, cfg.State, entity.ViewConfig[kinds]{})))
		go listen()
		<-running.Done()
	case drill.Client:
		serve(running, must(sheaf.Dial(starting, cfg, app())), id)
	default:
		in := must(sheaf.Open(starting, cfg, app()))
		if *reads {
			must(in.Attach(starting, logName, &clockLog{}))
		}
		routeMember(in)
		serve(running, in, id)
	}
}

func listen() { check(http.ListenAndServe(*control, nil)) }

// peer is what a member and a client have in common.
type peer interface {
	Producer(ctx context.Context, name string) (*sheaf.Producer[string, entity.Event], error)
	Status() sheaf.Status
	Done() <-chan struct{}
	Err() error
	Close(ctx context.Context) error
}

// serve answers requests until the peer fails, or ctx ends.
func serve(ctx context.Context, p peer, id string) {
	routePeer(p, id)
	go listen()
	select {
	case <-p.Done():
		check(p.Err())
	case <-ctx.Done():
		closing, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		check(p.Close(closing))
	}
}
