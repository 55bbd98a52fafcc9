package protocol

import (
	"reflect"
	"testing"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

func TestEveryFieldOfAReportIsNews(t *testing.T) {
	full := reflect.ValueOf(MemberReport{
		From: vnode.Member{Instance: "a"}, Supersedes: uuid.UUID{1}, Announced: 1, Since: 1, Claim: backend.Claim{Instance: "a"}, Zone: "z", Weight: 1,
		Leaving: true, Offers: []SourceLog{{}}, FinishedSources: []string{"s"}, Unreachable: []vnode.Member{{}}, Prepared: PlanID{Term: 1},
		Quiet: map[string]uint64{"s": 1}, Repaired: 1, Misreads: []string{"o"},
		Storeless: []vnode.Member{{}}, Refused: true,
	})
	for i := range full.NumField() {
		var one MemberReport
		reflect.ValueOf(&one).Elem().Field(i).Set(full.Field(i))
		if again := one; one.same(&MemberReport{}) || !one.same(&again) {
			t.Errorf("reports are not compared by their field %s", full.Type().Field(i).Name)
		}
	}
}
