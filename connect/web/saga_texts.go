package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/codec/jsonschema"
	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
)

// The state of a saga has the errors of its calls as texts, which may quote a secret. [Get], [Read] and
// [States] never reply with them. The other routes always have, so they only warn.

const sagaAdvice = "reply with a type of your own, which has only the saga's Status"

var errSagaText = errors.New("the reply has the Failure of a saga, which may quote a secret: " + sagaAdvice)

// sagaTexts finds these in the replies of one route.
type sagaTexts struct {
	reply     reflect.Type
	finder    *jsonschema.Finder // nil if no reply can have any
	hasWarned atomic.Bool
}

func newSagaTexts(reply reflect.Type) *sagaTexts {
	s := &sagaTexts{reply: reply}
	if finder := jsonschema.SagaFailures(); finder.MayBeIn(reply) {
		s.finder = finder
	}
	return s
}

func (s *sagaTexts) mustNotBeDeclared(route string) {
	if s.finder != nil && s.finder.IsDeclaredIn(s.reply) {
		const text = "%s: the reply %v has the state of a saga, whose Failure may quote a secret: %s"
		panic(fmt.Sprintf(text, route, s.reply, sagaAdvice))
	}
}

// areIn takes a pointer to a reply, and its JSON. A method MarshalJSON may have left such a text out.
func (s *sagaTexts) areIn(reply any, encoded []byte) bool {
	if s.finder == nil {
		return false
	}
	for _, failure := range s.finder.SetIn(reflect.ValueOf(reply)) {
		quoted, _ := json.Marshal(failure.String()) // a string has a form
		if bytes.Contains(encoded, bytes.Trim(quoted, `"`)) || bytes.Contains(encoded, []byte(failure.String())) {
			return true
		}
	}
	return false
}

// encodeDiscreetly returns the JSON of a reply, unless that has such a text.
func encodeDiscreetly[M any](texts *sagaTexts, reply M) ([]byte, error) {
	encoded, err := quickjson.Encode(reply)
	if err == nil && texts.areIn(&reply, encoded) {
		return nil, errSagaText
	}
	return encoded, err
}

// isWatching reports whether warnOf may still log. So an ordinary reply need not escape to the heap.
func (s *sagaTexts) isWatching() bool { return s.finder != nil && !s.hasWarned.Load() }

// warnOf logs the first reply that has such a text.
func (s *sagaTexts) warnOf(reply any, encoded []byte, p policy, r *http.Request) {
	if s.areIn(reply, encoded) && !s.hasWarned.Swap(true) {
		p.warn(r, errSagaText.Error())
	}
}
