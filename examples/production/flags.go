package main

import (
	"cmp"
	"context"
	"flag"
	"log/slog"
	"os"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/examples/internal/envflag"
)

// Your service needs nothing of this file, unless it wants flags or periodic backups.

//nolint:gochecknoglobals // flags
var (
	backupDir   = flag.String("backups", "", "folder for periodic backups, on another disk (default votes.backups)")
	backupEvery = flag.Duration("backup-every", 0, "time between periodic backups (default 1h)")
)

func readFlags() {
	_ = os.Setenv("SHEAF_CONFIG", cmp.Or(os.Getenv("SHEAF_CONFIG"), "votes.toml")) // the names are valid
	_ = os.Setenv("SHEAF_MONITOR", cmp.Or(os.Getenv("SHEAF_MONITOR"), "127.0.0.1:8081"))
	envflag.Define("config", "SHEAF_CONFIG", "configuration file (default votes.toml)")
	envflag.Define("api", "SHEAF_HTTP", "address for callers")
	envflag.Define("ops", "SHEAF_MONITOR", "internal address for probes and metrics")
	flag.BoolFunc("first-start", "create the store if there is none", func(value string) error {
		return os.Setenv("SHEAF_FIRST_START", value)
	})
	flag.Parse()
}

// startBackups does nothing beside the continuous backup of votes.toml, unless a flag asks for it. Periodic
// backups are for a store in a bucket, which cannot have that setting, or to keep backups for over a week.
func startBackups(ctx context.Context) error {
	state, err := backend.Load(os.Getenv("SHEAF_CONFIG"))
	if err == nil && (state.Backup == "" || *backupDir != "" || *backupEvery != 0) {
		go backUp(ctx, state, backend.Local(cmp.Or(*backupDir, "votes.backups")), cmp.Or(*backupEvery, time.Hour))
	}
	return err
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
