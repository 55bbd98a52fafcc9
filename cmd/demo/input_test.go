//go:build slow

package main_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	demo "github.com/sheaf-go/sheaf/cmd/demo"
)

func TestInputsAsPeopleSaveThemGiveTheSameFlights(t *testing.T) {
	want := []demo.Flight{{Day: "2001-01-20", Origin: "BOS", Destination: "DEN", Delay: 7}, {Day: "2001-01-21", Origin: "SEA", Destination: "BOS", Delay: -4}}
	for _, text := range []string{
		"time,origin,destination,delay,distance\n2001-01-20T24:10,BOS,DEN,7,1\n\n2001-01-21T08:00,sea,Bos,-4,1",
		"\ufeffFlights;;;\r\n;;;\r\nDELAY;Origin;Destination;Time\r\n7.0;\"BOS\"; DEN;20.01.2001 23:10\r\n-4;SEA;BOS;2001-01-21T23:00:00-08:00\r\n",
	} {
		for i := range want {
			got, err := demo.ReadPart(t.Context(), fileOf(t, "f.csv", []byte(text)), i, 2, 0, 10)
			if err != nil || !slices.Equal(got, want[i:i+1]) {
				t.Errorf("part %d of %q: got %v, %v, want %v", i, text, got, err, want[i])
			}
		}
	}
}

// releasedPart reads every second line as v0.1.0 did, and then waits.
type releasedPart struct {
	log   string
	lines []string
}

func (p *releasedPart) Log() string  { return p.log }
func (p *releasedPart) Close() error { return nil }

func (p *releasedPart) Open(_ context.Context, at uint64) (sheaf.Reader[demo.Flight], error) {
	return &releasedPart{lines: p.lines[2*at:]}, nil
}

func (p *releasedPart) Read(ctx context.Context, into []demo.Flight, _ []uint64) (int, error) {
	if len(p.lines) == 0 {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	cells := strings.Split(p.lines[0], ",")
	delay, err := strconv.ParseInt(cells[3], 10, 16)
	into[0], p.lines = demo.Flight{Day: cells[0][:10], Origin: cells[1], Destination: cells[2], Delay: delay}, p.lines[2:]
	return 1, err
}

func TestStoreOfTheReleaseGoesOnInTheMiddleOfAFile(t *testing.T) {
	input, state := inputOf(t, 500), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		defer func() { <-time.After(time.Minute) }() // for a timer of protoactor
		text, errText := os.ReadFile(input)
		sink := sheaf.SinkFunc[demo.Board](func(context.Context, sheaf.Messages[demo.Board]) error { return nil })
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(state)}, demo.App(sink))
		if err := errors.Join(errText, err); err != nil {
			t.Fatal(err)
		}
		for i, rows := range []int{70, 101} {
			part := &releasedPart{fmt.Sprintf("input %.8x, part %d of 2", sha256.Sum256(text), i), strings.Split(string(text), "\n")[1+i:][:2*rows]}
			if _, err := in.Attach(t.Context(), fmt.Sprint("flights-", i), part); err != nil {
				t.Error(err)
			}
		}
		<-time.After(2 * time.Second)
		if err := in.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
	wantPrinted(t, call("run", "--input", input, "--state", state, "--sources", "2", "--json").want(t, 0, "resumes after 171 flights"), input, 2)
}
