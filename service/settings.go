package service

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// settings is what the program and its environment say together.
type settings struct {
	config          sheaf.Config
	routes, monitor address

	// Both times begin at the signal.
	requestTime time.Duration // until the contexts of requests end
	closeTime   time.Duration // until Close gives up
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

// Without SHEAF_GRACE the platform is unknown. Close then begins early enough for one that kills after ten
// seconds, even if web.Serve waits two more for stalled clients. It goes on for one that waits thirty, since
// to give up sooner would save nothing, and could lose the last backup.
const (
	usualRequestTime = 2 * time.Second
	usualCloseTime   = 25 * time.Second
)

// shareGrace returns the times of [settings] for a value of SHEAF_GRACE.
func shareGrace(given string) (requestTime, closeTime time.Duration, _ error) {
	if given == "" {
		return usualRequestTime, usualCloseTime, nil
	}
	grace, err := time.ParseDuration(given)
	if _, notNumber := strconv.ParseFloat(given, 64); err != nil && notNumber == nil {
		return 0, 0, fmt.Errorf("SHEAF_GRACE is %q, which lacks a unit: for seconds, write %[1]ss", given)
	}
	if err != nil || grace < leastGrace {
		return 0, 0, fmt.Errorf("SHEAF_GRACE is %q: give it a time of %v or more", given, leastGrace)
	}
	return grace / 6, grace / 6 * 5, nil
}

func readSettings(name string, config sheaf.Config) (s settings, err error) {
	s.config = config
	if config.Log == nil {
		s.config.Log = sheaf.Slog(slog.Default())
	}

	if s.requestTime, s.closeTime, err = shareGrace(os.Getenv("SHEAF_GRACE")); err != nil {
		return s, err
	}

	// Several services on one machine need not choose two ports each.
	s.routes = address{"SHEAF_HTTP", os.Getenv("SHEAF_HTTP")}
	s.monitor = address{"SHEAF_MONITOR", "127.0.0.1:0"}
	switch port := os.Getenv("PORT"); {
	case s.routes.value != "":
	case port != "":
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return s, fmt.Errorf("PORT is %q: give it the number of a port, or give SHEAF_HTTP an address", port)
		}
		s.routes = address{"PORT", ":" + port} // a platform's proxy does not come over loopback
	default:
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
		state.MustExist = state.MustExist || !isForDevelopment(state, routes)
	case !routes.isLoopback():
		return state, fmt.Errorf("set SHEAF_CONFIG: with this %s others can reach the service, "+
			"so it needs a store that outlives it", routes.variable)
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

// isForDevelopment reports whether a store that the program names may begin unasked. That takes local routes, and a
// folder that suggests no volume: one with a relative path, or directly in the folder for temporary files.
func isForDevelopment(state backend.Config, routes address) bool {
	dir, isFolder := state.LocalDir()
	if !isFolder || !routes.isLoopback() {
		return false
	}
	isRelative := state.Path != "" && !filepath.IsAbs(state.Path)
	return isRelative || filepath.Dir(filepath.Clean(dir)) == filepath.Clean(os.TempDir())
}
