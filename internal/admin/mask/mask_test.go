package mask_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/admin/mask"
)

// allowed has the texts of an overview that anybody may read, each as its type and its field.
const allowed = `
	Overview.App Overview.Instance Overview.Coordinator PinOverview.Name Incident.Kind Incident.Instance
	MemberOverview.Instance MemberOverview.Silent Member.Instance Member.Address Member.Incarnation ZoneStatus.Largest
	PeerStatus.Instance PeerStatus.Address PeerStatus.Err Status.Refused Status.Unread AttemptStatus.Phase
	OutputStatus.Name SourceStatus.Name InletStatus.Name ProducerStatus.Name TimeStatus.HeldBy RejectedStatus.Origin
	Problem.Doing Problem.Kind BoundStatus.Name CallStatus.Type CommandStatus.Name BackupStatus.Location`

// label gives each text within a value the name of its field, as in «Problem.Doing».
func label(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("«" + name + "»")
	case reflect.Interface:
		v.Set(reflect.ValueOf(errors.New("«" + name + "»")))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		label(v.Elem(), name)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		label(v.Index(0), name)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		label(key, name)
		label(value, name)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				label(value, v.Type().Name()+"."+field.Name)
			}
		}
	default:
	}
}

func encode(t *testing.T, values ...any) string {
	t.Helper()
	text, err := json.Marshal(values)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestOnlyTheAllowedTextsOfAnOverviewStay(t *testing.T) {
	var o api.Overview
	label(reflect.ValueOf(&o).Elem(), "")
	o.Members[0].Status.Load = api.LoadStatus{Rate: 1e6, Hottest: 1}
	o.Members[0].Status.Rejected.Count = 1
	found := findings.In(o)
	before := encode(t, o, found)

	shown := encode(t, mask.Overview(o), mask.Findings(found))
	for _, match := range regexp.MustCompile(`«(.*?)»`).FindAllStringSubmatch(shown, -1) {
		if !slices.Contains(strings.Fields(allowed), match[1]) {
			t.Errorf("%s is shown: hide it, or allow it if it never has a program's data", match[1])
		}
	}
	if encode(t, o, found) != before {
		t.Error("the original has changed")
	}
}

func TestOnlyTheKindsOfTheLibraryKeepTheirErrors(t *testing.T) {
	var kept []api.ProblemKind
	for _, kind := range append(findings.Kinds(), "of a later release") {
		cause := fmt.Errorf("WORDS: %w", &backend.CorruptError{Object: "WORDS"})
		st := api.Status{Problems: []api.Problem{{Kind: kind, Err: cause}}}
		o := api.Overview{Members: []api.MemberOverview{{Status: st}}}
		if strings.Contains(encode(t, mask.Overview(o), mask.Findings(findings.In(o))), "WORDS") {
			kept = append(kept, kind)
		}
	}
	if want := []api.ProblemKind{api.ProblemCertificate, api.ProblemMember, api.ProblemLag}; !slices.Equal(kept, want) {
		t.Errorf("got the errors of %v, want those of %v", kept, want)
	}
}

func TestProblemThatIsOverKeepsWhatWasDone(t *testing.T) {
	o := mask.Overview(api.Overview{Incidents: []api.Incident{
		{Kind: "problem", Text: `call Order.pay: entity "Order/ann": no card`},
		{Kind: "failover", Text: "was lost: the others take its 3 vnodes"},
	}})
	got := []string{o.Incidents[0].Text, o.Incidents[1].Text}
	if want := []string{"call Order.pay: [hidden]", "was lost: the others take its 3 vnodes"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
