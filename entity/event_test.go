package entity_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// asJSON returns an event as it is read from a dead letter.
func asJSON(t *testing.T, e entity.Event) (read entity.Event) {
	text, err := json.Marshal(e)
	must(t, err)
	must(t, json.Unmarshal(text, &read))
	return read
}

func TestDeadLetterCanBeReadAndGivenAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		b.open(scriptApp(dead, entity.Applies[credit]()))
		for _, id := range []string{"ann", "\xff"} {
			_, err := b.sender.Send(t.Context(), entity.Telling(id, Transfer{To: "bob", Cents: 200}))
			must(t, err)
			must(t, b.sender.Flush(t.Context()))
		}
		line, err := json.Marshal(dead.all[0].Event)
		must(t, err)
		want(t, "the letter", string(line),
			`{"Entity":"Account/ann","Command":"Transfer","Version":0,"Fields":{"To":"bob","Cents":200}}`)

		for _, r := range dead.all {
			b.do(entity.Asking(entity.ID(r.Event.Key()), Deposit{200}))
			b.do(asJSON(t, r.Event))
		}
		pass(time.Second)
		want(t, "the money", b.account("bob").Cents, 400)
	})
}

func TestMistakeInJSONIsRefusedByName(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		for text, named := range map[string]string{
			`{"Entity":"ann","Command":"Deposit"}`:                                "Account/ann",
			`{"Entity":"Account/ann","Comand":"Deposit"}`:                         "Comand",
			`{"Entity":"Account/ann","Command":"Depsit"}`:                         "Depsit",
			`{"Entity":"Ledger/ann","Command":"Deposit"}`:                         "Ledger.Deposit",
			`{"Entity":"Account/ann","Command":"payment"}`:                        "listed as a call",
			`{"Entity":"Account/ann","Command":"Deposit","Method":"Done"}`:        "Done",
			`{"Entity":"Account/ann","Command":"Deposit","Version":-1}`:           "Version",
			`{"Entity":"Account/ann","Command":"Deposit","Fields":{"Cent":5}}`:    "Cent",
			`{"Entity":"Account/ann","Command":"Deposit","Fields":{"Cents":"5"}}`: "Cents",
			`{"Bytes":"AQlBY2NvdW50L2EBeA=="}`:                                    "no command",
			`{}`:                                                                  "zero",
		} {
			var e entity.Event
			err := json.Unmarshal([]byte(text), &e)
			if err == nil {
				err = b.try(e)
			}
			wantIn(t, text, fmt.Sprint(err), named)
		}
	})
}

func FuzzEvent(f *testing.F) {
	plain, _ := entity.Telling("a", credit{7}).MarshalBinary()
	f.Add(plain)
	f.Add([]byte("\x80\x09Account/a\x06credit\x09Account/b\x0a\x89\x80\x04\x06\x02\x01\x07\x02no\xa0"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var e, again entity.Event
		if e.UnmarshalBinary(data) != nil {
			return
		}
		data, err := e.MarshalBinary()
		must(t, err)
		must(t, again.UnmarshalBinary(data))
		want(t, "the event comes back", again.Equal(e), true)
		_, err = json.Marshal(e)
		must(t, err)
	})
}
