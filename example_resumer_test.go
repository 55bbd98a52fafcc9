package sheaf_test

import (
	"context"
	"fmt"
	"log"
	"sync"

	"github.com/sheaf-go/sheaf"
)

// journal is a sink that takes each message once. Its lock stands for a transaction of a database.
type journal struct {
	mu   sync.Mutex
	rows []sheaf.Message[string]
	last sheaf.MessagePosition
}

func (j *journal) Resume(context.Context, string) (sheaf.MessagePosition, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last, nil
}

func (j *journal) EmitBatch(_ context.Context, batch []sheaf.Messages[string]) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if batch[0].After != j.last {
		return fmt.Errorf("the journal is at %v, not at %v", j.last, batch[0].After)
	}
	for _, epoch := range batch {
		j.rows, j.last = append(j.rows, epoch.All...), epoch.Last()
	}
	return nil
}

func (j *journal) Emit(ctx context.Context, m sheaf.Messages[string]) error {
	return j.EmitBatch(ctx, []sheaf.Messages[string]{m})
}

func ExampleResumer() {
	ctx, names, sink := context.Background(), sheaf.NewOutput[string]("names"), &journal{}
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:    "door",
		KeyOf:   func(name string) string { return name },
		Update:  func(t *sheaf.Turn, _ *int, name string) error { names.Emit(t, name); return nil },
		Outputs: []sheaf.Outlet{names.To(sink)},
	})
	if err != nil {
		log.Fatal(err)
	}
	entrance, err := in.Producer(ctx, "door")
	if err != nil {
		log.Fatal(err)
	}
	for _, name := range []string{"Ann", "Bob"} {
		if _, err := sheaf.Ask[sheaf.Ignored](ctx, entrance, name); err != nil {
			log.Fatal(err)
		}
	}
	if err := in.Close(ctx); err != nil {
		log.Fatal(err)
	}
	for _, row := range sink.rows {
		fmt.Println(row.Value)
	}
	// Output:
	// Ann
	// Bob
}
