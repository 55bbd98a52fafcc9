package mask_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/admin/mask"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/remote"
)

// wantMasked takes texts in which «a|b» stands for a before masking, and for b after it. «a» is hidden.
func wantMasked(t *testing.T, texts ...string) {
	t.Helper()
	for _, marked := range texts {
		parts := strings.Split(marked, "«")
		text, want := parts[0], parts[0]
		for _, part := range parts[1:] {
			change, rest, _ := strings.Cut(part, "»")
			secret, shown, given := strings.Cut(change, "|")
			if !given {
				shown = mask.Hidden
			}
			text += secret + rest
			want += shown + rest
		}
		if got := mask.Text(text); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", text, got, want)
		}
	}
}

func TestURLKeepsItsSchemeAndHost(t *testing.T) {
	wantMasked(t,
		`Post "https://«ann:pw@|»bank.example:8443/«pay/17?key=k»": dial tcp: connection refused`,
		`Get "https://bank.example/«a b\"c»": EOF`,
		`Get "https://bank.example«?key=k|/[hidden]»": EOF`,
		`Get "https://bank.example/«cut off in the mid»`,
		`Post "«/pay?key=k»": unsupported protocol scheme ""`,
		`parse "https://«ann:p/w@bank.example»": invalid port «":p" after host»`,
		`open postgres://«ann:12/w@db/shop»: it is down`,
		`open postgres://«ann:p@w@|»db: it is down`,
		`open postgres://«ann:cutoff»`,
		`POST https://bank.example/«users/ann@secret.example»: 503, and http://[::1]:80/«k»`,
		`quoted twice: "Get \"https://bank.example/«k\": EOF»"`,
		`https://bank.example/ answers 503`,
	)
}

func TestPanicsAndRefusalsLeaveOnlyTheWordsOfTheLibrary(t *testing.T) {
	wantMasked(t,
		`vnode 3: update of event 7 of log panicked: «card`+"\n"+`4111»`,
		`call 1 of entity "A/1": on member "n1": the call panicked: «card»`,
		`call 1 of entity "A/1": request rejected: «card»`,
		`decode: panic: «card»`,
		`failed by ann: it could not begin: «card»`,
		`the filter panicked for key "a: b" at shop.go:3: «card»; keys that it leaves out until they change: 2`,
		`"A.pay" from "B/1" to "A/1" was rejected: «card: 4111»`,
		`one of about 2: "A.pay" from "B/1" waits in entity "A/\": ": it panicked at shop.go:12: «card»`,
		`"A.pay" from "B/1" waits in entity "A/1": the app does not know this command: "A.pay": `+
			`list it among the parts of the app`,
		`"A.pay" holds entity "A/1": its saga cannot do without it, and it was refused: «card»`,
		`"A.pay" holds entity "A/1": it has waited for 1m0s, now for the step x to "B/1": see sheaf why`,
		`"A.pay" has ended in entity "A/1", but it could not compensate with the step x to "B/:": «card»`,
		`log: the event at position 5 was rejected (message 2): «card»: see sheaf pending`,
		`log: 2 events were rejected, the first at position 5: «card»`,
		`they are paused by ann: to make them, run sheaf resume-calls`,
	)
}

func TestOverviewOfAnotherMemberKeepsItsAdvice(t *testing.T) {
	const location = "s3://backups/shop"
	leak := errors.New(`Put "https://store.example/a?sig=SECRET": EOF`)
	waits := errors.New(`"A.pay" holds entity "A/1": it has waited for 1m0s, now for a sleep` + pending.OnlyWaits)
	sent, err := json.Marshal(api.Overview{
		Members: []api.MemberOverview{{Silent: leak.Error()}, {Status: api.Status{
			Problems: []api.Problem{
				{Kind: api.ProblemStore, Err: fmt.Errorf("%w: %w", leak, backend.ErrFull)},
				{Kind: api.ProblemCommand, Doing: pending.EndingHold, Err: waits},
				{Kind: api.ProblemBackup, Err: errors.New("restore from " + location + ", please")},
			},
			Peers:    []remote.PeerStatus{{Err: errors.New("panic: SECRET")}, {}},
			Erasure:  api.ErasureStatus{Step: leak.Error()},
			Rejected: api.RejectedStatus{Count: 1, Reason: "SECRET"},
			Backup:   api.BackupStatus{Location: location},
		}}},
		Incidents: []api.Incident{{Text: "call A.pay: " + leak.Error()}},
		Backup:    api.BackupOverview{Unread: leak.Error()},
	})
	var o api.Overview
	if err := errors.Join(err, json.Unmarshal(sent, &o)); err != nil {
		t.Fatal(err)
	}

	masked := mask.Overview(o)
	shown, err := json.Marshal(masked)
	if err != nil || strings.Contains(string(shown), "SECRET") || !strings.Contains(string(shown), "from "+location) {
		t.Errorf("got %s, %v, want the location of the backup, and no secret", shown, err)
	}
	if again, err := json.Marshal(o); err != nil || string(again) != string(sent) {
		t.Errorf("the original has become %s, %v", again, err)
	}
	got := findings.In(masked)
	for i, want := range findings.In(o) {
		if got[i].Advice != want.Advice {
			t.Errorf("%s: got the advice %q, want %q", want.Kind, got[i].Advice, want.Advice)
		}
	}
}
