//go:build slow

package busytest_test

import (
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

func TestCountsAgreeWithTheLogOfTheServer(t *testing.T) {
	if !*timed {
		t.Skip("it needs -busy")
	}
	store := servertest.Servers()[0].URL(t)
	cfg := sheaf.Config{State: backend.ObjectStore(store, "bank"), Retain: 16}
	in, err := sheaf.Open(t.Context(), cfg, entity.NewApp[kinds]("bank", entity.Applies[payIn]()))
	must(t, err)
	defer func() { must(t, in.Close(t.Context())) }()
	for n := range 300 {
		must(t, entity.Tell(t.Context(), in, fmt.Sprint(n%accounts), payIn{}))
		_, err := entity.Get[Account](t.Context(), in, "0")
		must(t, err)
	}

	// The two differ while a request is on its way.
	for end := time.Now().Add(time.Minute); ; <-time.After(100 * time.Millisecond) {
		r := in.Status().Requests
		counted := map[string]int64{
			"PutObject": r.Creates.Asked + r.Puts.Asked, "GetObject": r.Gets.Asked,
			"ListObjectsV2": r.Lists.Asked, "DeleteObject": r.Deletes.Asked,
		}
		logged := loggedFor(t, store)
		if maps.Equal(counted, logged) && r.Deletes.Asked > 100 {
			t.Log(logged)
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the status counts %v, and the log has %v; want the same, with over 100 deletes", counted, logged)
		}
	}
}

// loggedFor counts the lines of the server's log that name a store, by operation.
func loggedFor(t *testing.T, store string) map[string]int64 {
	t.Helper()
	place, err := url.Parse(store)
	must(t, err)
	log, err := os.ReadFile(os.Getenv("SHEAF_TEST_VERSITYGW_LOG"))
	must(t, err)
	operation, counts := regexp.MustCompile(`\bs3_\w+`), map[string]int64{}
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, strings.Trim(place.Path, "/")) {
			counts[strings.TrimPrefix(operation.FindString(line), "s3_")]++
		}
	}
	return counts
}
