package drill_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// process runs the program in testdata/member.
type process struct {
	*subprocess.Process
	id      string
	release drill.Release

	mu      sync.Mutex // guards the fields below until the process has ended
	control string     // its address for requests; empty until it has opened
	points  []string   // of its writes, with the flag -kill-at
	changes []string   // of the store, with the flag -writes
}

// hear takes a line of the log. Err has the end of the log, for all other lines.
func (p *process) hear(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if address, found := strings.CutPrefix(line, drill.Listens); found {
		p.control = address
	}
	if point, found := strings.CutPrefix(line, drill.Passes); found {
		p.points = append(p.points, point)
	}
	if change, found := strings.CutPrefix(line, drill.Changed); found {
		p.changes = append(p.changes, change)
	}
}

func (p *process) address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.control
}

func (p *process) String() string { return fmt.Sprintf("%s (%s)", p.id, p.release) }

func (p *process) status() (drill.Status, error) { return p.statusOf(entities) }

func (p *process) statusOf(a app) (drill.Status, error) {
	return get[drill.Status](p, "/"+string(a)+"/status", 5*time.Second)
}

func (p *process) states() (drill.States, error) { return get[drill.States](p, "/states", patience) }

func (p *process) shelf(n int) (drill.Shelf, error) {
	return get[drill.Shelf](p, fmt.Sprint("/shelf?id=", n), patience)
}

// do makes a request that has no answer.
func (p *process) do(path string) error {
	_, err := get[struct{}](p, path, patience)
	return err
}

// take asks a till for its next number. A question that is repeated with its id counts once.
func (p *process) take(till, id string) (int64, error) {
	return get[int64](p, "/take?till="+till+"&id="+id, 3*time.Second)
}

// reason waits for the end, and returns the error that the program has ended with.
func (p *process) reason() string {
	_, reason, _ := strings.Cut(fmt.Sprint(p.Err()), drill.Ended)
	return strings.Join(strings.Fields(reason), " ")
}

func get[T any](p *process, path string, limit time.Duration) (T, error) {
	var answer T
	if p.address() == "" {
		return answer, fmt.Errorf("%v has not opened", p)
	}
	client := http.Client{Timeout: limit}
	r, err := client.Get("http://" + p.address() + path)
	if err != nil {
		return answer, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return answer, err
	}
	if r.StatusCode != http.StatusOK {
		return answer, errors.New(strings.TrimSpace(string(body)))
	}
	err = json.Unmarshal(body, &answer)
	return answer, err
}
