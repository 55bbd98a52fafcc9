package live

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

// shape adds one fact for each field of some JSON, such as `sheaf backups .[].epoch: number`.
type shape struct {
	facts   surface.Facts
	subject string
	// within lists the fields whose own fields are added; nil stands for all. The other fields must hold types of the Go API,
	// which has their facts.
	within []string
}

// addAll adds a sequence of values, which must not be empty.
func (s shape) addAll(text []byte) error {
	for d, first := json.NewDecoder(bytes.NewReader(text)), true; first || d.More(); first = false {
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return fmt.Errorf("%s: decode %q: %w", s.subject, text, err)
		}
		if err := s.add("", value); err != nil {
			return fmt.Errorf("%s: %w", s.subject, err)
		}
	}
	return nil
}

// add adds a value at a path. An array, an object and null have no description, since an empty list may be null.
func (s shape) add(path string, value json.RawMessage) error {
	subject := s.subject + " ." + path
	switch value[0] {
	case '"':
		s.facts[subject] = "string"
	case 't', 'f':
		s.facts[subject] = "boolean"
	case '[', '{', 'n':
		if _, known := s.facts[subject]; !known {
			s.facts[subject] = ""
		}
		if path == "" || s.within == nil || slices.Contains(s.within, path) {
			return s.addParts(path, value)
		}
	default:
		s.facts[subject] = "number"
	}
	return nil
}

func (s shape) addParts(path string, value json.RawMessage) error {
	if value[0] == '[' {
		var items []json.RawMessage
		if err := json.Unmarshal(value, &items); err != nil {
			return err
		}
		for _, item := range items {
			if err := s.add(path+"[]", item); err != nil {
				return err
			}
		}
		return nil
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(value, &fields); err != nil {
		return err
	}
	if path != "" {
		path += "."
	}
	for name, field := range fields {
		if err := s.add(path+name, field); err != nil {
			return err
		}
	}
	return nil
}
