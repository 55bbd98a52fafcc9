package continuous_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var billFor = flag.Duration("bill", 10*time.Minute, "virtual time over which the bill is measured")

// TestBillOfADay prints the table of docs/operate/backups.md, with -v -bill 2h. An app with 10,000 keys
// of 100 random bytes commits an epoch each second. The requests for a point must not grow with the
// number of points, which rises during the measurement.
func TestBillOfADay(t *testing.T) {
	slowtest.Costly(t)
	for _, perSecond := range []int{20, 200} {
		onSite(t, func(t *testing.T, s *site) {
			link, points := s.bill(perSecond)
			var sent int
			lists := 0
			for _, e := range link {
				if e.Op == backendtest.List {
					lists += e.Requests()
				} else if e.Op != backendtest.Get {
					sent += e.Bytes
				}
			}
			var held int64
			for _, size := range s.objects(s.bucket, "") {
				held += size
			}
			puts, gets, deletes := link.Puts(), link.Count(backendtest.Get), link.Count(backendtest.Delete)
			perDay := float64(24*time.Hour) / float64(*billFor)
			t.Logf("%d events a second, in a day: %.0f points, %.0f puts, %.0f gets, %.0f lists, "+
				"%.0f deletes, %.2f GB sent; at the end %d points with %.1f MB",
				perSecond, float64(points)*perDay, float64(puts)*perDay, float64(gets)*perDay, float64(lists)*perDay,
				float64(deletes)*perDay, float64(sent)*perDay/1e9, len(s.points()), float64(held)/1e6)
			if puts > 3*points || gets > 3*points || deletes > 3*points || lists > points/100 {
				t.Errorf("%d points took %d puts, %d gets, %d deletes and %d lists", points, puts, gets, deletes, lists)
			}
		})
	}
}

// bill returns the requests to the bucket under a steady load, and the number of new points.
func (s *site) bill(perSecond int) (backendtest.Journal, int) {
	const keys = 10_000
	random := rand.NewChaCha8([32]byte{})
	app := sheaf.App[string, [100]byte, [100]byte]{
		Name:  "records",
		KeyOf: func(e [100]byte) string { return fmt.Sprint((int(e[0])<<8 | int(e[1])) % keys) },
		Update: func(_ *sheaf.Turn, state *[100]byte, e [100]byte) error {
			*state = e
			return nil
		},
	}
	link := backendtest.NewFaults(s.bucket, 1)
	ctx, cfg := s.hooked(s.newDisk(), link)
	in, err := sheaf.Open(ctx, cfg, app)
	must(s, err)
	defer func() { must(s, in.Close(ctx)) }()
	producer, err := in.Producer(ctx, "load")
	must(s, err)
	send := func(n int) {
		for range n {
			var e [100]byte
			_, _ = random.Read(e[:])
			_, err := producer.Send(ctx, e)
			must(s, err)
		}
		<-time.After(time.Second)
	}
	send(10 * keys)
	<-time.After(10 * time.Second)

	requests, number := len(link.Journal()), in.Status().Backup.Number
	for range *billFor / time.Second {
		send(perSecond)
	}
	return link.Journal()[requests:], int(in.Status().Backup.Number - number)
}
