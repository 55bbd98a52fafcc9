package web

import (
	"bytes"
	"fmt"
	"net/http"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
)

// This file makes the text of server-sent events.

// encoderOf returns a function that gives the JSON of what show returns. A panic becomes its error.
func encoderOf[X, M any](show func(X) M) func(*http.Request, X) ([]byte, error) {
	texts := newSagaTexts(reflect.TypeFor[M]())
	return func(r *http.Request, x X) (data []byte, err error) {
		defer safely.Recover("its function", &err)
		shown := show(x)
		data, err = quickjson.Encode(shown)
		if err == nil && texts.isWatching() {
			texts.warnOf(new(shown), data, policy{}, r)
		}
		return data, err
	}
}

// discreetEncoderOf is encoderOf for a route that never shows the Failure of a saga.
func discreetEncoderOf[X, M any](route string, show func(X) M) func(*http.Request, X) ([]byte, error) {
	texts := newSagaTexts(reflect.TypeFor[M]())
	texts.mustNotBeDeclared(route)
	return func(_ *http.Request, x X) (data []byte, err error) {
		defer safely.Recover("its function", &err)
		return encodeDiscreetly(texts, show(x))
	}
}

// appendData ends an event with its JSON.
func appendData(event, json []byte) []byte {
	json = bytes.ReplaceAll(json, []byte("\n"), []byte("\ndata: "))
	return fmt.Appendf(event, "data: %s\n\n", json)
}
