package protovalue

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"google.golang.org/protobuf/encoding/protojson"
)

// ToJSON encodes a message by protobuf's mapping to JSON, and any other value with package json.
func ToJSON[T any](v T) ([]byte, error) {
	if !Is[T]() {
		return json.Marshal(&v)
	}
	text, err := protojson.Marshal(messageIn(&v))
	if err != nil {
		return nil, err
	}
	return json.Marshal(json.RawMessage(text)) // without the spaces that protojson adds at random
}

// FromJSON decodes what [ToJSON] wrote. It ignores fields that T lacks, and refuses null.
func FromJSON[T any](text []byte) (v T, err error) {
	if isNull(text) {
		return v, errNull
	}
	if Is[T]() {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, emptyIn(&v))
	} else {
		err = json.Unmarshal(text, &v)
	}
	return v, err
}

// FromStrictJSON is [FromJSON], except that it refuses fields that T lacks.
func FromStrictJSON[T any](text []byte) (v T, err error) {
	if isNull(text) {
		return v, errNull
	}
	if Is[T]() {
		err = protojson.Unmarshal(text, emptyIn(&v))
		return v, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&v); err != nil {
		return v, err
	}
	if _, err := d.Token(); err != io.EOF {
		return v, errors.New("more follows the first JSON value")
	}
	return v, nil
}

var errNull = errors.New("it is empty or null")

// isNull reports whether package json would make a zero value of a text, or find none.
func isNull(text []byte) bool {
	text = bytes.TrimSpace(text)
	return len(text) == 0 || string(text) == "null"
}
