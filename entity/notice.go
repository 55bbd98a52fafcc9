package entity

import (
	"context"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

type notice = pending.Notice

// newNotices returns both ends of the output through which entities tell the dispatcher of their calls.
// Neither names the output's generic type, which each package of a program would compile again.
func newNotices() (emit func(*sheaf.Turn, notice), outlet sheaf.Outlet) {
	notices := sheaf.NewOutput[notice](layout.Calls)
	outlet = notices.To(sheaf.SinkFunc[notice](passOn))
	outlet.Shape = "" // a notice belongs to the library, and may gain fields in any release
	return notices.Emit, outlet
}

// maxNoticeBody is the size of the largest request that its notice holds.
const maxNoticeBody = 1 << 10

// noticeOf tells of a new call of an entity with so many pending items.
func noticeOf(call *staged, length int) notice {
	n := notice{Name: call.Name(), Call: call.CallID(), ID: call.head.ID, Since: call.Since(), Group: call.head.Group}
	n.Crowded = length >= pending.Crowd
	if len(call.Body()) <= maxNoticeBody {
		n.Body = call.Body()
		span, traceContext := call.head.Trace.Split()
		n.Trace, n.TraceContext = []byte(span), []byte(traceContext)
	}
	return n
}

// passOn is the sink of the notices. It never waits for a call.
func passOn(ctx context.Context, m sheaf.Messages[notice]) error {
	if c, found := inside.CallRunnerOf[dispatcher](ctx); found {
		return c.Take(ctx, m.All)
	}
	return nil
}
