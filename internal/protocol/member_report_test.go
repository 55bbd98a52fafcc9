package protocol

import (
	"reflect"
	"testing"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/vnode"
)

func TestEveryFieldOfAReportIsNews(t *testing.T) {
	full := reflect.ValueOf(MemberReport{
		From: vnode.Member{Instance: "a"}, Supersedes: uuid.UUID{1}, Announced: 1,
		Since: 1, Claim: placement.Claim{Instance: "a"}, Zone: "z", Weight: 1,
		Leaving: true, Offers: []SourceLog{{}}, FinishedSources: []string{"s"}, Unreachable: []vnode.Member{{}}, Prepared: PlanID{Term: 1},
		Quiet: map[string]uint64{"s": 1}, Repaired: 1, Passing: []string{"s"}, Misreads: []string{"o"},
		Storeless: []vnode.Member{{}}, Refused: true, Edition: 1, Slow: true,
		Reached: 1, Reopens: []string{"s"}, ReopensAt: 1,
	})
	for i := range full.NumField() {
		var one MemberReport
		reflect.ValueOf(&one).Elem().Field(i).Set(full.Field(i))
		if again := one; one.same(&MemberReport{}) || !one.same(&again) {
			t.Errorf("reports are not compared by their field %s", full.Type().Field(i).Name)
		}
	}
}

// An offer that was taken back would get its source again and again, until the next report.
func TestLateReportIsIgnored(t *testing.T) {
	r, from := newReports(vnode.Member{Instance: "a"}, MemberReport{}), vnode.Member{Instance: "b"}
	r.take(MemberReport{From: from, Edition: 2}, vnode.Assignment{}, 0)
	r.take(MemberReport{From: from, Edition: 1, Slow: true, Offers: []SourceLog{{}}}, vnode.Assignment{}, 0)
	if got, heard := r.of(from); !heard || len(got.Offers) > 0 {
		t.Errorf("got %+v, want the second edition", got)
	}
}
