package entity_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
)

type (
	// inEuros is cents in Go, and euros in JSON.
	inEuros int
	topUp   struct {
		Amount inEuros
		Tries  int `json:",string"`
	}
)

func (c *inEuros) UnmarshalJSON(text []byte) error {
	var euros float64
	err := json.Unmarshal(text, &euros)
	*c = inEuros(100 * euros)
	return err
}

func (c topUp) Apply(*entity.Turn, *Account) error { return fmt.Errorf("ran with %d cents", c.Amount) }

func TestTypedLineMeansTheSameOnEveryWay(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		b.open(scriptApp(dead, entity.Applies[topUp]()))
		for rest, outcome := range map[string]string{
			`"Fields":{"Amount":12.5}`:           "with 1250 cents",
			`"Fields":{"Amount":12,"Tries":"1"}`: "with 1200 cents",
			`"Fields":{"Amount":12},"Version":0`: "with 12 cents",
			`"Fields":{"Amount":12}`:             `{"Amount":1200}, as on the app's route, or {"Amount":12}`,
		} {
			var e entity.Event
			must(t, json.Unmarshal([]byte(`{"Entity":"Account/ann","Command":"topUp",`+rest+`}`), &e))
			wantIn(t, rest, fmt.Sprint(b.try(e)), outcome)

			// A letter has passed through the codec, as a command for another member has.
			_, err := b.sender.Send(t.Context(), e)
			must(t, err)
			must(t, b.sender.Flush(t.Context()))
			letter := dead.all[len(dead.all)-1].Event
			wantIn(t, "the letter of "+rest, fmt.Sprint(b.try(asJSON(t, letter))), outcome)
		}
		own := asJSON(t, entity.Telling("ann", topUp{Amount: 12}))
		wantIn(t, "a program's own JSON", fmt.Sprint(b.try(own)), "with 12 cents")
	})
}

func TestLongNumberIsRefusedBeforeItsTurn(t *testing.T) {
	line := `{"Entity":"Account/ann","Command":"credit","Fields":{"Cents":` + strings.Repeat("9", 20_000) + `}}`
	wantIn(t, "the error", fmt.Sprint(json.Unmarshal([]byte(line), new(entity.Event))), "more than 10000 digits")
}
