// Command assistant serves conversations with a language model. An answer streams to the page and can
// be stopped (conversation.go), and a tool waits for the user's approval (tool.go).
//
//	go run ./assistant
//
// Kill it during an answer or an approval, and start it again: the page goes on. The model is scripted
// unless you name a server of the chat-completions protocol, whose key is read from MODEL_API_KEY:
//
//	go run ./assistant -url http://127.0.0.1:8000/v1 -model NAME
//
// For a cluster, run each of these in a terminal. Each member serves all conversations.
//
//	export SHEAF_FIRST_START=true
//	go run ./assistant -config assistant/members/a.toml -listen 127.0.0.1:8080
//	go run ./assistant -config assistant/members/b.toml -listen 127.0.0.1:8081
//	go run ./assistant -config assistant/members/c.toml -listen 127.0.0.1:8082
package main

import (
	"flag"
	"log"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/examples/internal/envflag"
	"github.com/sheaf-go/sheaf/monitor"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
	"github.com/sheaf-go/sheaf/service"
)

type kinds struct {
	User         *User
	Conversation *Conversation
}

func newApp(s services, approveWithin time.Duration) sheaf.App[string, entity.Event, entity.State[kinds]] {
	return entity.NewApp[kinds]("assistant",
		topics.Part(), entity.Applies[Topic](),
		messages.Part(), entity.Applies[ask](), entity.Applies[piece](), entity.Applies[stop](),
		entity.Applies[useTool](), entity.Applies[decide](), entity.Provide(patience{approveWithin}),
		entity.Calls(s.complete, entity.CallLimits{Heartbeat: longestSilence, GiveUpAfter: retryFor}),
		entity.Calls(s.send, entity.CallLimits{GiveUpAfter: time.Minute}),
	)
}

func main() {
	const version = 2 // raise it when you change a stored type
	if err := run(version); err != nil {
		log.Fatal(err)
	}
}

func run(version int) (err error) {
	s := services{client: http.DefaultClient, key: os.Getenv("MODEL_API_KEY")}
	flag.StringVar(&s.modelURL, "url", "", "URL of the model's API, up to /v1 (default: a scripted server)")
	flag.StringVar(&s.model, "model", "", "name of the model")
	flag.StringVar(&s.mailURL, "mail", "", "URL to which emails are posted (default: a scripted server)")
	approveWithin := flag.Duration("approve-within", 5*time.Minute, "how long a tool waits for its approval")
	envflag.Define("listen", "SHEAF_HTTP", "address of the page")
	dir := flag.String("state", filepath.Join(os.TempDir(), "sheaf-assistant"), "folder of the conversations")
	file := flag.String("config", "", "configuration of a member of a cluster, in place of -state")
	flag.Parse()

	warnings := slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})
	config := sheaf.Config{State: backend.Disk(*dir), Log: sheaf.Slog(slog.New(warnings))}
	if *file != "" {
		if config.State, err = backend.Load(*file); err != nil {
			return err
		}
	}
	stopScript := scriptMissing(&s)
	defer stopScript()
	app := newApp(s, *approveWithin)
	app.Version = version
	dashboard := monitor.Options{States: true} // it shows every conversation, so keep its address internal
	service.Main(app, config, dashboard, routes)
	return nil
}
