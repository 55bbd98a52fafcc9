package protovalue_test

import (
	"testing"

	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

func TestLegacyReadingDropsNoFieldOfAMessage(t *testing.T) {
	type event struct {
		At   *timestamppb.Timestamp
		Type *typepb.Type
		Any  *anypb.Any
	}
	for text, refused := range map[string]bool{
		`{"At":{"seconds":60,"zone":"UTC","@type":"time"}}`:                  false,
		`{"At":{"seconds":60},"Type":{"fields":[{"type_url":"u"},null]}}`:    false,
		`{"At":{"seconds":60},"Type":{"sourceContext":5}}`:                   true,
		`{"At":{"seconds":60},"Type":{"fields":[{"oneofIndex":"x"}]}}`:       true,
		`{"At":{"seconds":60},"Any":{"@type":"shop.Unlinked","amount":500}}`: true,
		`{"At":{"$hex":"damaged"}}`:                                          true,
	} {
		got, err := protovalue.FromJSON[event]([]byte(text))
		if (err != nil) != refused || !refused && got.At.GetSeconds() != 60 {
			t.Errorf("%s: got %+v, %v; want a refusal: %t", text, got, err, refused)
		}
	}
}
