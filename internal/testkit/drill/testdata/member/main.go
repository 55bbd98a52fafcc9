// Command member is one process of the drill: a member, the client or the view. The drill controls
// it by HTTP, and closes it with SIGTERM.
package main

import (
	"context"
	"flag"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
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
	config       = flag.String("config", "", "TOML file, whose instance id also says what the process is")
	streamConfig = flag.String("stream", "", "TOML file of the stream, for a member")
	folder       = flag.String("folder", "", "folder of the outputs, and of the end of the log")
	began        = flag.Int64("began", 0, "when the log began, in milliseconds since 1970")
	reads        = flag.Bool("reads", true, "attach the log")
	totals       = flag.Bool("totals", false, "have a result")
	ballast      = flag.Bool("ballast", false, "give the stream large epochs, as on a bucket")
	opening      = flag.Duration("opening", patience, "time for the start")
	logsWrites   = flag.Bool("writes", false, "log each write to the store of the entities")
	killAt       = flag.Int64("kill-at", 0, "kill the process at this point of those writes, from 1 on")

	release drill.Release // that the program is built from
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
	flag.StringVar((*string)(&release), "release", "", "old or next")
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
		client := must(sheaf.Dial(starting, cfg, app()))
		routePeer(client, id)
		serve(running, client)
	default:
		in := must(sheaf.Open(watchingWrites(starting), cfg, app()))
		cfg.State = must(backend.Load(*streamConfig))
		stream := must(sheaf.Open(streamContext(starting), cfg, streamApp()))
		if *reads {
			must(in.Attach(starting, logName, &clockLog[entity.Event]{event: depositOf}))
			must(stream.Attach(starting, logName, &clockLog[int64]{event: func(i int64) int64 { return i }}))
		}
		// Not beside a journal, whose answers would wait for epochs after the events of an inlet.
		if cfg.State.Backend == backend.KindObjectStore {
			go runInlet(in)
		}
		routePeer(in, id)
		routeMember(in)
		routeStatus("/stream/status", stream.Status)
		serve(running, in, stream)
	}
}

func listen() {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	log.Print(drill.Listens, listener.Addr())
	check(http.Serve(listener, nil))
}

// peer is what a member and a client have in common.
type peer interface {
	Producer(ctx context.Context, name string) (*sheaf.Producer[string, entity.Event], error)
	Status() sheaf.Status
}

// closer is an instance or a client of any app.
type closer interface {
	Done() <-chan struct{}
	Err() error
	Close(ctx context.Context) error
}

// serve answers requests until an app fails, or ctx ends.
func serve(ctx context.Context, apps ...closer) {
	go listen()
	var all sync.WaitGroup
	for _, app := range apps {
		all.Go(func() { closeAtEnd(ctx, app) })
	}
	all.Wait()
}

func closeAtEnd(ctx context.Context, p closer) {
	select {
	case <-p.Done():
		check(p.Err())
	case <-ctx.Done():
		closing, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		check(p.Close(closing))
	}
}
