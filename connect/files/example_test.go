package files_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
)

// totals emits the total of a shop after each sale.
func totals(sink sheaf.Sink[int]) sheaf.App[string, sale, int] {
	out := sheaf.NewOutput[int]("totals")
	return sheaf.App[string, sale, int]{
		Name:  "totals",
		KeyOf: func(s sale) string { return s.Shop },
		Update: func(t *sheaf.Turn, total *int, s sale) error {
			*total += s.Cents
			out.Emit(t, *total)
			return nil
		},
		Outputs: []sheaf.Outlet{out.To(sink)},
	}
}

// written reads the files of the sink.
func written(dir string) (all []int) {
	for _, path := range must(filepath.Glob(filepath.Join(dir, "*", "*.jsonl"))) {
		file := must(os.Open(path))
		lines := files.NewDecoder(path, file, files.JSON[struct{ Value int }]())
		for line, err := lines.Next(); err == nil; line, err = lines.Next() {
			all = append(all, line.Value)
		}
		check(file.Close())
	}
	return all
}

func Example() {
	ctx, dir := context.Background(), must(os.MkdirTemp("", "sales"))
	defer func() { check(os.RemoveAll(dir)) }()
	check(os.WriteFile(filepath.Join(dir, "1.csv"), []byte("shop,cents\nbakery,300\n"), 0o666))
	check(os.WriteFile(filepath.Join(dir, "2.csv"), []byte("Cents;Shop\r\n450.0;bakery"), 0o666))

	out, err := backend.OpenURL(ctx, "file://"+dir+"/out")
	check(err)
	defer out.Close()
	sink := files.NewSink[int](out.Objects())

	in := must(sheaf.Open(ctx, sheaf.Config{}, totals(sink)))
	done, err := in.Attach(ctx, "sales", files.NewSource(dir, files.CSV[sale](), files.Config{}))
	check(err)
	<-done
	check(in.Close(ctx))
	fmt.Println(written(dir + "/out"))
	// Output: [300 750]
}
