// Package stopsignal turns the signals that ask a process to stop into the end of a context.
//
// One request to stop often arrives twice: a platform signals the whole process group, and an entry script
// forwards the signal too. A process that dies of the second one cannot close its instance. So the signals
// stay caught, and only a person's second Ctrl-C kills. A platform that loses its patience sends SIGKILL.
package stopsignal

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// echoTime is how long after a SIGINT another one counts as the same Ctrl-C.
const echoTime = time.Second

// Notify returns a context that ends at SIGINT, SIGTERM or SIGHUP, with a cause that names the signal. Under
// nohup, SIGHUP stays ignored. The function release ends the context, and restores all signals.
func Notify(parent context.Context) (_ context.Context, release func()) {
	interrupts := make(chan os.Signal, 1)
	others := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	signal.Notify(others, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(others, syscall.SIGHUP)
	}

	ctx, cancel := context.WithCancelCause(parent)
	stop := func(s os.Signal) {
		// The signal may also have ended the reader of the log, and the next line must not end this process.
		signal.Notify(others, syscall.SIGPIPE)
		cancel(fmt.Errorf("%v signal received", s))
	}
	released := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		defer signal.Stop(interrupts)
		defer signal.Stop(others)
		var echoEnds <-chan time.Time // nil until the first SIGINT
		for {
			select {
			case s := <-others:
				stop(s)
			case s := <-interrupts:
				stop(s)
				if echoEnds == nil {
					echoEnds = time.After(echoTime)
				}
			case <-echoEnds:
				signal.Stop(interrupts)
			case <-released:
				return
			}
		}
	})
	return ctx, sync.OnceFunc(func() {
		close(released)
		watching.Wait()
		cancel(nil)
	})
}
