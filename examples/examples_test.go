package examples_test

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite" // for the database of the example alerts
)

// build returns a function that makes a command of an example, which keeps its files in dir.
func build(t *testing.T, example string) func(dir string) *exec.Cmd {
	t.Helper()
	binary := filepath.Join(t.TempDir(), example)
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "./"+example).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return func(dir string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), binary)
		cmd.Env = append(os.Environ(), "TMPDIR="+dir)
		return cmd
	}
}

// TestOutputIsRight compares the sorted lines, since different keys may come in any order.
func TestOutputIsRight(t *testing.T) {
	for example, want := range map[string]string{
		"accounts": "ann has 300 and bob 200\nrequest rejected: not enough money\n",
		"avro":     "ann has 500 EUR\nann has 750 EUR\nbob has 900 USD\ndead: payments/0 at 2 is \"hello\"\n",
		"bank": "account 1: {Cents:300 Closed:false}\naccount 2: {Cents:200 Closed:false}\naccount 3: {Cents:0 Closed:true}\n" +
			"{transfer 2 1 900}: the account is closed, or its balance is too low\n",
		"cart": "ann's total: 300\nbob: request rejected: sold out; cups left: 1\nreceipt: 300 cents from visa\n",
		"fraud": "payment 1: 900 cents today, alarm false\npayment 2: 1800 cents today, alarm false\npayment 3: 2700 cents today, alarm true\n" +
			"payment 4: 3700 cents today, alarm false\n",
		"orders": "order 1: paid\norder 2: declined\norder 3: paid\norder 4: sold out\n" +
			"pens left: 0\nthe biggest: order 3, of 300 cents\n",
		"join":         "order 1: the payment is missing\norder 2: cup for 900 cents\norder 4: the order is missing\n",
		"kafka":        "sale 1: item \"tea\", 0 cents\nsale 2: item \"cup\", 900 cents\nsale 4: item \"\", 100 cents\n",
		"nats":         "sale 1: item \"tea\", 0 cents\nsale 2: item \"cup\", 900 cents\nsale 4: item \"\", 100 cents\n",
		"protocluster": "visit 1, members: 3\nvisit 2, members: 2\nvisit 3, members: 1\n",
		"http": `request a: 500
request b: 200
request b: 200
request c: {"status":422,"code":"refused","detail":"the balance is too low"}
webhook: {"account":"ann","cents":-300}
webhook: {"account":"ann","cents":500}
`,
		"remote": "receipts, each once and in order: 100\nrefused as too much: true\nthe bank was killed, and the subscriber has learned it\n" +
			"the first payment, asked again: 1\nthe subscriber has the balance 100\n",
		"ratelimit": "second 0: false\nsecond 0: true\nsecond 0: true\nsecond 0: true\n" +
			"second 1: false\nsecond 1: true\nsecond 9: true\n",
		"sessions": "ann saw [home shop cart]\nann saw [home]\nbob saw [home]\n",
	} {
		out, err := build(t, example)(t.TempDir()).Output()
		lines := strings.SplitAfter(string(out), "\n")
		slices.Sort(lines)
		if got := strings.Join(lines, ""); err != nil || got != want {
			t.Errorf("%s: got %v and\n%swant\n%s", example, err, got, want)
		}
	}
}

// TestShopsCountTheirPayments looks for some lines only, since the payments may be sealed in several epochs, each with its sum.
func TestShopsCountTheirPayments(t *testing.T) {
	out, err := build(t, "shops")(t.TempDir()).Output()
	for _, want := range []string{"{Cards:3 Shops:3 Cents:6355}\n", "card ann 2475\n", "shop bakery 1000\n"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("got %v and\n%swant %s", err, out, want)
		}
	}
}

func TestDelaysHaveALineForEachDay(t *testing.T) {
	out, err := build(t, "delays")(t.TempDir()).Output()
	if lines := strings.Count(string(out), "minutes\n"); err != nil || lines != 31 {
		t.Errorf("got %v and\n%swant a line for each day of January", err, out)
	}
}

// killed runs an example and kills it, again and again, until it has ended by itself after at least some kills. It returns its folder.
func killed(t *testing.T, example string) (dir string) {
	t.Helper()
	command := build(t, example)
	began := time.Now()
	if out, err := command(t.TempDir()).CombinedOutput(); err != nil { // undisturbed, to know how long it takes
		t.Fatalf("%v\n%s", err, out)
	}
	took := time.Since(began)
	dir = t.TempDir()
	for kills := 0; ; {
		cmd := command(dir)
		var out strings.Builder
		cmd.Stdout, cmd.Stderr = &out, &out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		if kills < 10 {
			time.AfterFunc(time.Duration(rand.Int64N(int64(took/2))), func() { _ = cmd.Process.Kill() })
		}
		err := cmd.Wait()
		switch {
		case err == nil:
			t.Logf("%s: killed %d times", example, kills)
			return dir
		case cmd.ProcessState.ExitCode() >= 0:
			t.Fatalf("%v\n%s", err, &out)
		}
		kills++
	}
}

// alertsOfLoop returns the alerts of each card that a plain loop over the payments of the examples finds.
func alertsOfLoop() map[int][]int {
	spent, alerts := map[int]int{}, map[int][]int{}
	for n := 1; n <= 300_000; n++ {
		card, before := n%1009, spent[n%1009]
		if spent[card] += n * n % 97; spent[card]/1000 > before/1000 {
			alerts[card] = append(alerts[card], spent[card])
		}
	}
	return alerts
}

func wantAlerts(t *testing.T, got map[int][]int) {
	t.Helper()
	want := alertsOfLoop()
	if len(got) != len(want) {
		t.Errorf("got alerts of %d cards, want %d", len(got), len(want))
	}
	for card := range want {
		if !slices.Equal(got[card], want[card]) {
			t.Errorf("card %d: got %v, want %v", card, got[card], want[card])
		}
	}
}

func TestPipelineSurvivesKills(t *testing.T) { wantAlertsOfPipeline(t, killed(t, "pipeline")) }

func TestPipelineRunsAsACluster(t *testing.T) {
	dir, euros := t.TempDir(), 0
	for n := range 300_001 {
		euros += n * n % 97
	}
	cmd := build(t, "pipeline")(dir)
	cmd.Args = append(cmd.Args, "-members", "3")
	out, err := cmd.CombinedOutput()
	if want := fmt.Sprintf("1009 cards have spent %d euros", euros); err != nil || !strings.Contains(string(out), want) {
		t.Fatalf("got %v and\n%swant %s", err, out, want)
	}
	wantAlertsOfPipeline(t, dir)
}

func wantAlertsOfPipeline(t *testing.T, dir string) {
	text, err := os.ReadFile(filepath.Join(dir, "sheaf-pipeline", "alerts.txt"))
	if err != nil {
		t.Fatal(err)
	}
	got := map[int][]int{}
	for _, line := range regexp.MustCompile(`.*\n`).FindAllString(string(text), -1) {
		var position string
		var card, spent int
		if _, err := fmt.Sscanf(line, "%s card %d has spent %d", &position, &card, &spent); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		got[card] = append(got[card], spent)
	}
	wantAlerts(t, got)
}

func TestAlertsSurviveKills(t *testing.T) {
	db, err := sql.Open("sqlite", filepath.Join(killed(t, "alerts"), "sheaf-alerts", "alerts.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows, err := db.QueryContext(t.Context(), "SELECT card, spent FROM alerts ORDER BY rowid")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	got := map[int][]int{}
	for rows.Next() {
		var card, spent int
		if err := rows.Scan(&card, &spent); err != nil {
			t.Fatal(err)
		}
		got[card] = append(got[card], spent)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	wantAlerts(t, got)
}
