package lenient_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/lenient"
)

func TestHeaderMustNotBothLackAFieldAndHaveAnUnknownKey(t *testing.T) {
	type order struct {
		ShopID string
		Cents  int
		Note   string `json:",omitempty"`
		Tip    *int
	}
	for text, want := range map[string]string{
		`{"shop_id":"a","CENTS":1,"till":4}`: "<nil>",
		`{"shop_id":"a"}`:                    "<nil>",
		`{"shop_id":"a","amount":1}`:         `the field "Cents", and its key "amount"`,
		`{"cents":1,"_shop_id":"a"}`:         `the field "ShopID", and its key "_shop_id"`,
	} {
		_, err := lenient.Record[*order](lenient.AsHeader(t.Context()), []byte(text))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("header %s: got %v, want %s", text, err, want)
		}
		if _, err := lenient.Record[order](t.Context(), []byte(text)); err != nil {
			t.Errorf("later record %s: %v", text, err)
		}
	}
	if err := lenient.CheckHeader[map[string]int]([]byte(`{"any":1}`)); err != nil {
		t.Errorf("a map: %v", err)
	}
}

func TestErrorOfATimeAdvisesOnlySettingsThatExist(t *testing.T) {
	for _, text := range []string{"soon", "01/02/2024", "2024031410", "2024-03-14 10:30 CEST"} {
		_, err := lenient.Record[struct{ At time.Time }](t.Context(), fmt.Appendf(nil, `{"at":%q}`, text))
		if err == nil || strings.Contains(err.Error(), "Format.") || !strings.Contains(err.Error(), "write ") {
			t.Errorf("%s from a broker: got %v, want a remedy without a setting", text, err)
		}
		if _, err := lenient.NewTimes("", nil).Parse(text); !strings.Contains(fmt.Sprint(err), "or set Format.") {
			t.Errorf("%s from a file: got %v, want a setting", text, err)
		}
	}
}
