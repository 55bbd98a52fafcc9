package sqlrows_test

import (
	"io"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

func TestOnlyAWholeAnswerIsRead(t *testing.T) {
	const head, row = `{"Columns":["a"]}`, `{"Row":["n1"]}`
	for answer, want := range map[string]string{
		"":                                      "broken off",
		head + row:                              "broken off",
		head + `{"Row":["n`:                     "broken off",
		head + row + `{"End":{"Error":"late"}}`: "late",
		head + row + `{"End":{"More":true}}`:    "left out",
		`{"End":{}}`:                            "form",
		row:                                     "form",
		head + head:                             "form",
		head + `{"Row":["n1","n2"]}`:            "form",
		head + `{"Row":[""]}`:                   "form",
		head + `{"Row":["x1"]}`:                 "form",
		head + `{"Row":["n=A1"]}`:               "form",
		head + `{"Row":["b\u001b"]}`:            "form",
		head + `{"Row":["j[\n]"]}`:              "form",
	} {
		err := sqlrows.Read(strings.NewReader(answer), sqlrows.NewWriter(io.Discard))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one with %q", answer, err, want)
		}
	}
}
