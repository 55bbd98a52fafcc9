package protovalue

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// checkEnums returns an error if protobuf's JSON of a message has a name that its enum lacks, at any depth.
func checkEnums(text []byte, message protoreflect.MessageDescriptor) error {
	var value any
	_ = json.Unmarshal(text, &value) // it keeps all but the numbers that are too large
	return checkEnumsOfMessage(value, message)
}

func checkEnumsOfMessage(value any, message protoreflect.MessageDescriptor) error {
	object, _ := value.(map[string]any)
	switch message.FullName() {
	case "google.protobuf.Struct", "google.protobuf.Value", "google.protobuf.ListValue":
		return nil // their keys are no fields
	case "google.protobuf.Any":
		url, _ := object["@type"].(string)
		content, err := protoregistry.GlobalTypes.FindMessageByURL(url)
		if err != nil {
			return nil //nolint:nilerr // it has no type, and so no fields
		}
		if content.Descriptor().FullName() == message.FullName() {
			return checkEnumsOfMessage(object["value"], message)
		}
		return checkEnumsOfMessage(value, content.Descriptor())
	}

	// In order, so that the same text always has the same error.
	for _, key := range slices.Sorted(maps.Keys(object)) {
		field := fieldByKey(message, key)
		if field == nil {
			continue
		}
		if err := checkEnumsOfField(object[key], field); err != nil {
			return err
		}
	}
	return nil
}

func checkEnumsOfField(value any, field protoreflect.FieldDescriptor) error {
	items, element := []any{value}, field
	switch {
	case field.IsList():
		items, _ = value.([]any)
	case field.IsMap():
		entries, _ := value.(map[string]any)
		items, element = nil, field.MapValue()
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			items = append(items, entries[key])
		}
	}

	for _, item := range items {
		name, isName := item.(string)
		if enum := element.Enum(); enum != nil && isName && enum.Values().ByName(protoreflect.Name(name)) == nil {
			return fmt.Errorf("field %s: the enum %s has no value %.100q: correct the name, or add it to the program's enum",
				field.Name(), enum.FullName(), name)
		}
		if element.Message() == nil {
			continue
		}
		if err := checkEnumsOfMessage(item, element.Message()); err != nil {
			return err
		}
	}
	return nil
}

// fieldByKey returns the field that a key names in protobuf's JSON; nil if there is none.
func fieldByKey(message protoreflect.MessageDescriptor, key string) protoreflect.FieldDescriptor {
	if field := message.Fields().ByJSONName(key); field != nil {
		return field
	}
	return message.Fields().ByName(protoreflect.Name(key))
}
