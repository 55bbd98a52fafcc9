//go:build slow

package failures_test

import (
	"context"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	wrongSink   struct{}
	wrongSource struct{}
)

func (wrongSink) Emit(context.Context, sheaf.Messages[string]) error { return nil }
func (wrongSink) Resume(context.Context, string) (string, error)     { return "", nil }

func (wrongSource) Log() string { return "log" }
func (wrongSource) End() int    { return 0 }
func (wrongSource) Open(context.Context, uint64) (sheaf.Reader[entity.Event], error) {
	return nil, errDeclined
}

func TestOpenRefusesASinkWithAMisdeclaredMethod(t *testing.T) {
	a := shop(entity.CallLimits{}, failing(nil))
	a.Outputs = append(a.Outputs, sheaf.NewOutput[string]("mails").To(wrongSink{}))
	_, err := sheaf.Open(t.Context(), sheaf.Config{}, a)
	wantText(t, err, "declare it as Resume(")
}

func TestAttachRefusesASourceWithAMisdeclaredMethod(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		_, err := open(t, shop(entity.CallLimits{}, failing(nil)), nil).Attach(t.Context(), "log", wrongSource{})
		wantText(t, err, "declare it as End() uint64")
	})
}
