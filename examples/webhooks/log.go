package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/entity"
)

// start runs the service on a log, which has a command in each line. Unlike the commands of a
// producer, those of a log are read again after a restore.
func start(
	ctx context.Context, state backend.Config, logPath string, transport http.RoundTripper,
) (*entity.Instance[kinds], error) {
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, newApp(transport))
	if err != nil {
		return nil, err
	}
	source := files.NewSource(logPath, files.JSON[entity.Event](), files.Config{Follow: true})
	_, err = in.Attach(ctx, "commands", source)
	if err != nil {
		return nil, errors.Join(err, in.Close(ctx))
	}
	return in, nil
}

// commandLog is the writing end of that log. It stands for the rest of the company's programs.
type commandLog struct {
	*os.File
	events int // published so far
}

func createLog(path string) *commandLog {
	file, err := os.Create(path)
	must(err)
	return &commandLog{File: file}
}

func (l *commandLog) write(command entity.Event) { must(json.NewEncoder(l).Encode(command)) }

// subscribeAll gives each customer an endpoint on the mock.
func (l *commandLog) subscribeAll(mockURL string) {
	for n := range customers {
		url := fmt.Sprint(mockURL, "/", n)
		l.write(entity.Telling(fmt.Sprint(n), subscribe{fmt.Sprint("hook-", n), url}))
	}
}

// publish writes a new event of a customer.
func (l *commandLog) publish(customer int) {
	l.events++
	e := event{ID: fmt.Sprint("event-", l.events), At: time.Now()}
	l.write(entity.Telling(fmt.Sprint(customer), publish{e}))
}
