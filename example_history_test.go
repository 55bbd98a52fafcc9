package sheaf_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/sheaf-go/sheaf"
)

func ExampleInstance_EpochAt() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:   "visits",
		KeyOf:  func(name string) string { return name },
		Update: func(_ *sheaf.Turn, visits *int, _ string) error { *visits++; return nil },
	})
	if err != nil {
		log.Fatal(err)
	}
	entrance, err := in.Producer(ctx, "door")
	if err != nil {
		log.Fatal(err)
	}
	if _, err := sheaf.Ask[sheaf.Ignored](ctx, entrance, "Ann"); err != nil {
		log.Fatal(err)
	}
	printAsOf := func(ago time.Duration) error {
		epoch, err := in.EpochAt(ctx, time.Now().Add(-ago))
		if err != nil {
			return err
		}
		then := in.At(ctx, epoch)
		for name, visits := range then.All() {
			fmt.Println(name, visits)
		}
		return then.Err()
	}
	if err := printAsOf(0); err != nil {
		log.Fatal(err)
	}
	if err := in.Close(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: Ann 1
}
