// Command orders is an order service of entities. An order reserves its item, charges a card over HTTP, and times out or is refunded if that takes
// too long. Clients list orders in pages, and watch their status. The service is in shop.go; this file tries it out.
//
//	go run ./orders
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

func main() {
	dir, err := os.MkdirTemp("", "orders") // a real service keeps its folder
	must(err)
	defer func() { _ = os.RemoveAll(dir) }()
	state := backend.Disk(dir)

	ctx := context.Background()
	payments := httptest.NewServer(&processor{receipts: map[string]receipt{}})
	defer payments.Close()
	in, routes, err := open(ctx, sheaf.Config{State: state}, payments.URL)
	must(err)
	server := httptest.NewServer(routes)
	defer server.Close()

	must(entity.Tell(ctx, in, "pen", restock{2}))
	for i, card := range []string{"visa", "stolen", "visa", "visa"} {
		order := fmt.Sprint(server.URL, "/orders/", i+1)
		must(request(ctx, "PUT", order, fmt.Sprintf(`{"Customer": "ann", "Item": "pen", "Card": %q, "Cents": %d}`, card, 100*(i+1))).Close())
		fmt.Printf("order %d: %s\n", i+1, outcome(request(ctx, "GET", order+"/status", "")))
	}
	var biggest entity.Page[Order]
	page := request(ctx, "GET", server.URL+"/biggest", "")
	must(json.NewDecoder(page).Decode(&biggest))
	must(page.Close())
	fmt.Printf("the biggest: order %s, of %d cents\n", biggest.Rows[0].ID, biggest.Rows[0].State.Place.Cents)
	must(in.Settle(ctx))
	pens, err := entity.Get[Stock](ctx, in, "pen")
	must(err)
	fmt.Println("pens left:", pens.Left)
	must(in.Close(ctx))
}

// outcome reads server-sent events, as a browser would, until the order has ended.
func outcome(events io.ReadCloser) string {
	defer events.Close()
	var o Order
	for lines := bufio.NewScanner(events); (o.Status == "" || o.open()) && lines.Scan(); {
		if data, is := strings.CutPrefix(lines.Text(), "data: "); is {
			must(json.Unmarshal([]byte(data), &o.Status))
		}
	}
	return o.Status
}

func request(ctx context.Context, method, url, body string) io.ReadCloser {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	must(err)
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	must(err)
	if response.StatusCode >= http.StatusMultipleChoices {
		log.Fatalf("%s %s: %s", method, url, response.Status)
	}
	return response.Body
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
