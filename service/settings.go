package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// settings is what the program and its environment say together.
type settings struct {
	config          sheaf.Config
	routes, monitor address
	grace           time.Duration
}

// address is the value of a variable, which its errors name.
type address struct{ variable, value string }

func (a address) listen() (net.Listener, error) {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", a.value)
	if err != nil {
		return nil, fmt.Errorf("%w: choose another address with %s", err, a.variable)
	}
	return listener, nil
}

func (a address) isLoopback() bool {
	host, _, _ := net.SplitHostPort(a.value)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// leastGrace leaves Close some time after the requests.
const leastGrace = 5 * time.Second

func readSettings(name string, config sheaf.Config) (s settings, err error) {
	s.config = config
	if config.Log == nil {
		s.config.Log = sheaf.Slog(slog.Default())
	}

	given := cmp.Or(os.Getenv("SHEAF_GRACE"), "30s")
	if s.grace, err = time.ParseDuration(given); err != nil || s.grace < leastGrace {
		return s, fmt.Errorf("SHEAF_GRACE is %q: give it a time of %v or more", given, leastGrace)
	}

	// Several services on one machine need not choose two ports each.
	s.routes = address{"SHEAF_HTTP", os.Getenv("SHEAF_HTTP")}
	s.monitor = address{"SHEAF_MONITOR", "127.0.0.1:0"}
	if s.routes.value == "" {
		s.routes.value = "127.0.0.1:8080"
		s.monitor.value = "127.0.0.1:8081"
	}
	s.monitor.value = cmp.Or(os.Getenv("SHEAF_MONITOR"), s.monitor.value)

	s.config.State, err = chooseStore(name, config.State, s.routes)
	return s, err
}

func chooseStore(name string, state backend.Config, routes address) (_ backend.Config, err error) {
	given := cmp.Or(os.Getenv("SHEAF_FIRST_START"), "false")
	isFirst, err := strconv.ParseBool(given)
	if err != nil {
		return state, fmt.Errorf("SHEAF_FIRST_START is %q: make it true or false", given)
	}

	switch file := os.Getenv("SHEAF_CONFIG"); {
	case file != "":
		if state, err = backend.Load(file); err != nil {
			return state, fmt.Errorf("SHEAF_CONFIG: %w", err)
		}
		state.MustExist = state.Path != "" || state.URL != "" // a missing volume must not look like a new store
	case state.Backend != backend.KindInProcess:
	case !routes.isLoopback():
		return state, errors.New("set SHEAF_CONFIG: a service that others can reach needs a store that outlives it")
	default:
		disk := backend.Disk(name + ".state")
		state.Backend = disk.Backend
		state.Path = disk.Path
		state.FastReplies = disk.FastReplies
		slog.Warn("SHEAF_CONFIG is not set, so the state is in a folder for development", "folder", state.Path)
	}

	if isFirst {
		state.MustExist = false
		slog.Warn("remove SHEAF_FIRST_START after this start, or a missing volume will look like a new store")
	}
	return state, nil
}
