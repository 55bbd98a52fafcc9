package main_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	accounts struct{ Account *Account }
	Account  struct {
		Open  bool
		Cents int
	}
	admit  struct{}
	credit struct{ Cents int }
	// payTwice sets two equal timers.
	payTwice struct{}
)

func (admit) Apply(_ *entity.Turn, a *Account) error {
	a.Open = true
	return nil
}

func (c credit) Apply(_ *entity.Turn, a *Account) error {
	if !a.Open {
		return errors.New("it is not open\x1b[2J")
	}
	a.Cents += c.Cents
	return nil
}

func (payTwice) Apply(t *entity.Turn, _ *Account) error {
	entity.SendAfter(t, time.Millisecond, t.ID(), credit{5})
	entity.SendAfter(t, time.Millisecond, t.ID(), credit{5})
	return nil
}

const token = "Bearer s3cr3t"

func operatorsOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != token {
			http.Error(w, "unknown: "+got, http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fileWith(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "lines")
	noError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

// prints checks that the output contains each of the texts, and nothing that commands a terminal.
func (a answer) prints(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(a.out, text) {
			t.Errorf("sheaf %q: got %.2000q, want %q in it", a.args, a.out, text)
		}
	}
	if all := a.out + a.notes; strings.ContainsAny(all, "\x1b\r\u009b") || strings.Contains(all, "s3cr3t") {
		t.Errorf("sheaf %q: got a control character or a secret: %.2000q", a.args, all)
	}
}

// servedBank is a running app of entities, with its letters in files and a route for events.
type servedBank struct {
	t       *testing.T
	in      *entity.Instance[accounts]
	sender  *sheaf.Producer[string, entity.Event]
	mux     *http.ServeMux
	dir     string
	command []string // sends to it
}

func serveBank(t *testing.T) *servedBank {
	dir := t.TempDir()
	folder, err := backend.OpenURL(t.Context(), "file://"+filepath.ToSlash(dir))
	noError(t, err)
	app := entity.NewApp[accounts]("bank", entity.Applies[admit](), entity.Applies[credit](), entity.Applies[payTwice]())
	app.RejectTo = sheaf.NewOutput[sheaf.DeadLetter[entity.Event]]("dead")
	app.Outputs = append(app.Outputs, app.RejectTo.To(files.NewSink[sheaf.DeadLetter[entity.Event]](folder.Objects())))
	in, err := sheaf.Open(t.Context(), sheaf.Config{Epoch: 10 * time.Millisecond}, app)
	noError(t, err)
	t.Cleanup(func() { noError(t, errors.Join(in.Close(context.Background()), folder.Close())) })
	sender, err := in.Producer(t.Context(), "desk")
	noError(t, err)
	mux := http.NewServeMux()
	mux.Handle("POST /events", operatorsOnly(web.Events(in, web.Config[entity.Event]{Keep: 30 * 24 * time.Hour})))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	headers := fileWith(t, "Authorization: "+token+"\r\n")
	command := []string{"send", "--url", server.URL + "/events", "--header-file", headers}
	return &servedBank{t, in, sender, mux, dir, command}
}

func (b *servedBank) send(args ...string) answer { return call(b.t, append(b.command, args...)...) }

func (b *servedBank) tell(events ...entity.Event) {
	for _, e := range events {
		_, err := b.sender.Send(b.t.Context(), e)
		noError(b.t, err)
	}
	noError(b.t, b.sender.Flush(b.t.Context()))
}

// letters waits for a number of dead letters, and returns their lines.
func (b *servedBank) letters(n int) string {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-time.After(10 * time.Millisecond) {
		names, _ := filepath.Glob(filepath.Join(b.dir, "dead", "*.jsonl"))
		var all strings.Builder
		for _, name := range names {
			text, err := os.ReadFile(name)
			noError(b.t, err)
			all.Write(text)
		}
		if strings.Count(all.String(), "\n") == n {
			return all.String()
		}
	}
	b.t.Fatalf("there are not %d letters", n)
	return ""
}

func (b *servedBank) wantCents(id string, want int) {
	b.t.Helper()
	s, _, err := b.in.Get(b.t.Context(), entity.Key[Account](id))
	noError(b.t, err)
	if s.Of.Account == nil || s.Of.Account.Cents != want {
		b.t.Errorf("%s: got %+v, want %d cents", id, s.Of.Account, want)
	}
}

// withoutPositions returns the letters in some lines of files.Sink, as other sinks write them.
func withoutPositions(lines string) (bare string) {
	for line := range strings.Lines(lines) {
		_, letter, _ := strings.Cut(strings.TrimSuffix(line, "}\n"), `"value":`)
		bare += letter + "\n"
	}
	return bare
}

func TestEachLetterCountsOnceHoweverOftenItIsSent(t *testing.T) {
	t.Parallel()
	for name, form := range map[string]func(string) string{"of files": strings.Clone, "bare": withoutPositions} {
		t.Run(name, func(t *testing.T) {
			b := serveBank(t)
			b.tell(entity.Telling("ann", credit{100}), entity.Telling("ann", credit{100}))
			b.tell(entity.Telling("ann", payTwice{}), entity.Telling("bob", credit{7}))
			text := form(b.letters(5))
			letters := fileWith(t, text)
			b.tell(entity.Telling("ann", admit{}))
			b.send(letters, "--dry-run").want(t, 0).prints(t, `"Entity":"Account/bob"`, "would send 5 of 5")
			b.wantCents("ann", 0)
			b.send(letters).want(t, 1, "--attempt 2").prints(t, letters+":", "refused: it is not open", "4 of 5")

			b.tell(entity.Telling("bob", admit{}))
			b.send(letters, "--json").want(t, 1).prints(t, `"outcome":"refused"`, `"outcome":"counted"`)
			b.send(letters, "--attempt", "2").want(t, 0).prints(t, "5 of 5")
			b.send(letters, "--attempt", "3", "--json").want(t, 0)
			b.send(fileWith(t, strings.ReplaceAll(text, ":100", ":101"))).want(t, 1).prints(t, "with other bytes")
			b.wantCents("ann", 210)
			b.wantCents("bob", 7)
		})
	}
}

func TestTypedEventsKeepTheirOrderAndMistakesAreNamed(t *testing.T) {
	t.Parallel()
	b := serveBank(t)
	const pay = `{"Entity": "Account/ann", "Command": "credit", "Fields": {"Cents": 2}}`
	lines := fileWith(t, strings.Join([]string{
		pay,
		`{"Entity": "Account/ann", "Command": "admit"}`,
		pay,
		`{"Entity": "Account/ann", "Command": "credit", "Fields": {"Cent": 2}}`,
		`{"Entity": "Account/ann", "Comand": "credit"}`,
		`{"Entity": "Account/ann",`,
		`{"Source": "log", "Position": 4, "Reason": "no \u009b JSON", "Data": "eA=="}`,
		"[" + pay + "," + pay + "]",
		`{"Entity": "Account/` + strings.Repeat("x", 1<<20) + `"}`,
	}, "\n"))
	for range 2 {
		b.send(lines).want(t, 1, "--batch").prints(t, ":1: refused", ":4: refused", ":5: invalid", ":6: invalid",
			`:7: skipped: the letter has no event`, `position 4 of "log"`, ":8: invalid", ":9: invalid", "2 of 9")
	}
	b.wantCents("ann", 2)
	b.send(fileWith(t, pay), "--batch", "second").want(t, 0)
	b.wantCents("ann", 4)

	// A form on another site can send none of the types that the route takes.
	for _, media := range []string{"", "text/plain", "application/x-www-form-urlencoded", "multipart/form-data"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/events", strings.NewReader(pay))
		r.Header = http.Header{"Authorization": {token}, "Content-Type": {media}}
		b.mux.ServeHTTP(w, r)
		if w.Code != http.StatusUnsupportedMediaType {
			t.Errorf("a post of %q: got status %d", media, w.Code)
		}
	}
}

func TestLostResponseOfAPlainAppIsAskedForAgain(t *testing.T) {
	t.Parallel()
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, counter[string]())
	noError(t, err)
	defer in.Close(context.Background())
	route := web.Events(in, web.Config[string]{})
	var first sync.Once
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first.Do(func() {
			route.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		})
		route.ServeHTTP(w, r)
	}))
	defer server.Close()
	const letter = `{"Source":"log","Position":3,"Reason":"no","Event":"a","Seen":1}` + "\n" // a webhook may get it twice
	call(t, "send", "--url", server.URL, fileWith(t, letter+letter+`"a"`)).want(t, 0)
	if n, _, err := in.Get(t.Context(), "a"); n != 2 || err != nil {
		t.Errorf("got %d and %v, want the letter once and the event once", n, err)
	}
}

// TestSendNoticesATryThatBrokeOff: net/http would repeat the request of the second line by itself, on a new connection.
func TestSendNoticesATryThatBrokeOff(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch requests.Add(1) {
		case 1:
			w.WriteHeader(http.StatusNoContent)
		case 2:
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	call(t, "send", "--url", server.URL, fileWith(t, "1\n2\n")).want(t, 1, ":2, which may have counted or not")
}

func TestSendPrintsTheIDOfARefusalWhoseTextIsHidden(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusPaymentRequired)
		fmt.Fprint(w, `{"status":402,"code":"refused","detail":"see the log","id":"K7Q"}`)
	}))
	defer server.Close()
	got := call(t, "send", "--url", server.URL, fileWith(t, "1\n"))
	if all := got.out + got.notes; !strings.Contains(all, "under the id K7Q") {
		t.Errorf("got %q, want the id of the line in the log", all)
	}
}

func TestSendStopsAtALineWithoutAnOutcome(t *testing.T) {
	t.Parallel()
	lines, headers := fileWith(t, "1\n2\n"), fileWith(t, "Authorization: "+token)
	for status, want := range map[int]string{
		http.StatusBadGateway:        ":1, which may have counted or not",
		http.StatusOK:                ":1, which may have counted or not",
		http.StatusUnauthorized:      ":1, which was not taken: status 401",
		http.StatusTemporaryRedirect: ":1, which was not taken: status 307",
	} {
		var keys sync.Map
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			keys.Store(r.URL.Path+r.Header.Get("Idempotency-Key"), true)
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			fmt.Fprint(w, "<html>", r.Header)
		}))
		got := call(t, "send", "--url", server.URL+"/?s3cr3t", "--header-file", headers, "--timeout", "1s", lines)
		server.Close()
		got.want(t, 1, want, "No later line was sent").prints(t, "0 of 1")
		n := 0
		for range keys.Range {
			n++
		}
		if n != 1 {
			t.Errorf("status %d: the server got %d different requests, want only that of the first line", status, n)
		}
	}
}

func TestSendSaysWhatIsWrongBeforeItSends(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnState = func(net.Conn, http.ConnState) { t.Error("the command has connected") }
	server.Start()
	defer server.Close()
	lines := fileWith(t, "1\n")
	call(t, "send", lines, "--attempt", "0").want(t, 2, "--url", "--attempt", "see sheaf send -h")
	call(t, "send", "--url", server.URL, lines, lines, t.TempDir(), lines+"x").want(t, 1, "twice", "folder", "linesx")
	for text, want := range map[string]string{token: ":1: want a header", "\nidempotency-key: 1": ":2: leave out"} {
		call(t, "send", "--url", server.URL, "--header-file", fileWith(t, text), lines).want(t, 1, want).prints(t)
	}
}

func TestSendReadsLinesAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	const first, second = `:1: would send "a"`, `:3: would send {"b":"é"}`
	for _, text := range []string{
		"\"a\"\n\n{\"b\": \"é\"}",
		"\ufeff\"a\"\r\n \t\r\n\ufeff{\"b\": \"é\"}\r\n\r\n",
		"\"a\"\r\r{\"b\": \"é\"}\r",
		"\xff\xfe\"\x00a\x00\"\x00\n\x00\n\x00{\x00\"\x00b\x00\"\x00:\x00\"\x00\xe9\x00\"\x00}\x00",
	} {
		call(t, "send", "--dry-run", fileWith(t, text)).want(t, 0).prints(t, first, second, "2 of 2")
	}
	wrong := "\"\xe9\"\n" + strings.Repeat("1", 17<<20) + "\n{\"b\": \"é\"}\n"
	call(t, "send", "--dry-run", fileWith(t, wrong)).want(t, 1).prints(t, "not UTF-8", "16 MiB", second, "1 of 3")
	call(t, "send", "--dry-run", fileWith(t, "\ufeff\"\xe9\"")).want(t, 1).prints(t, "not UTF-8")
	call(t, "send", "--dry-run", fileWith(t, "\xff\xfe\"\x00\x3d\xd8\"\x00")).want(t, 1).prints(t, "surrogate")
}
