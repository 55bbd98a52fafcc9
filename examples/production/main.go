// Command production counts votes over HTTP, with all that a service needs around Sheaf:
// a configuration file, logs, probes, metrics, backups and a clean shutdown.
package main

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/monitor"
)

func votes() sheaf.App[string, string, int] {
	return sheaf.App[string, string, int]{
		Name:  "votes",
		KeyOf: func(name string) string { return name },
		Update: func(t *sheaf.Turn, count *int, _ string) error {
			*count++
			sheaf.Answer(t, *count)
			return nil
		},
	}
}

func main() {
	if err := run(); err != nil {
		slog.Error("failed", "error", err)
		os.Exit(1)
	}
}

func run() error {
	configFile := flag.String("config", "votes.toml", "configuration file")
	firstStart := flag.Bool("first-start", false, "create the store if there is none")
	apiAddress := flag.String("api", "127.0.0.1:8080", "address for callers")
	opsAddress := flag.String("ops", "127.0.0.1:8081", "internal address for probes and metrics")
	backupDir := flag.String("backups", "votes.backups", "folder for periodic backups, on another disk")
	backupEvery := flag.Duration("backup-every", time.Hour, "time between periodic backups")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	state, err := backend.Load(*configFile)
	if err != nil {
		return err
	}
	state.MustExist = !*firstStart // a missing volume must not look like a new store
	cfg := sheaf.Config{State: state, Log: sheaf.Slog(slog.Default()), PinEvery: time.Hour}

	starting, cancel := context.WithTimeout(ctx, 5*time.Minute)
	in, err := sheaf.Open(starting, cfg, votes())
	cancel()
	if err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.Handle("POST /votes", web.Questions[int](in, web.Config[string]{Logger: cfg.Log}))
	api := &http.Server{Handler: mux, ReadTimeout: time.Minute}
	ops := &http.Server{Handler: monitor.Handler(in, monitor.Options{}), ReadTimeout: time.Minute}
	apiListener, errAPI := listen(ctx, "api", *apiAddress)
	opsListener, errOps := listen(ctx, "ops", *opsAddress)
	if err := errors.Join(errAPI, errOps); err != nil {
		return errors.Join(err, within(15*time.Second, in.Close))
	}
	go func() { _ = ops.Serve(opsListener) }() // if it fails, so does the liveness probe

	// With the continuous backup of votes.toml, a service needs no code for backups. Periodic ones are
	// for a store in a bucket, which cannot have that setting, or to keep backups for over a week.
	if state.Backup == "" || isGiven("backups") || isGiven("backup-every") {
		go backUp(ctx, state, backend.Local(*backupDir), *backupEvery)
	}

	go func() {
		<-in.Done() // for example, another process has taken the store over
		stop()
	}()
	return errors.Join(
		web.Serve(ctx, api, apiListener, 5*time.Second), // 1. Serve, and then finish the requests.
		within(15*time.Second, in.Close),                // 2. Commit all that was accepted.
		ops.Close())                                     // 3. The probes are the last to stop.
}

func listen(ctx context.Context, name, address string) (net.Listener, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err == nil {
		slog.Info("serving", name, listener.Addr())
	}
	return listener, err
}

// within gives a step of the shutdown a fresh context, since the signal has cancelled the main one.
func within(limit time.Duration, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return step(ctx)
}

// isGiven says whether the command line has a flag.
func isGiven(name string) (given bool) {
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	return given
}

// backUp may be interrupted at any moment: the earlier backups stay whole.
func backUp(ctx context.Context, state, to backend.Config, every time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(every):
		}
		info, err := sheaf.Backup(ctx, state, to, sheaf.BackupOptions{Keep: 48})
		if err != nil {
			slog.Error("backup failed", "error", err)
			continue
		}
		slog.Info("backed up", "epoch", info.Epoch)
	}
}
