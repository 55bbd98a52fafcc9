package sheaf_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/sheaf-go/sheaf"
)

// printer is a sink whose every call costs a write, however many messages it has.
type printer struct{ to *os.File }

func (p printer) Emit(ctx context.Context, m sheaf.Messages[string]) error {
	return p.EmitBatch(ctx, []sheaf.Messages[string]{m})
}

func (p printer) EmitBatch(_ context.Context, batch []sheaf.Messages[string]) error {
	var lines []byte
	for _, epoch := range batch {
		for _, message := range epoch.All {
			lines = fmt.Appendln(lines, message.Value)
		}
	}
	_, err := p.to.Write(lines)
	return err
}

func ExampleBatchSink() {
	ctx, greetings := context.Background(), sheaf.NewOutput[string]("greetings")
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:    "door",
		KeyOf:   func(name string) string { return name },
		Update:  func(t *sheaf.Turn, _ *int, name string) error { greetings.Emit(t, "hello, "+name); return nil },
		Outputs: []sheaf.Outlet{greetings.To(printer{os.Stdout})},
	})
	if err != nil {
		log.Fatal(err)
	}
	entrance, err := in.Producer(ctx, "door")
	if err != nil {
		log.Fatal(err)
	}
	for _, name := range []string{"Ann", "Bob", "Cy"} {
		if _, err := sheaf.Ask[sheaf.Ignored](ctx, entrance, name); err != nil { // each is an epoch
			log.Fatal(err)
		}
	}
	if err := in.Close(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// hello, Ann
	// hello, Bob
	// hello, Cy
}
