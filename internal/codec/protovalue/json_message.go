package protovalue

import (
	"bytes"
	"encoding/hex"
	"encoding/json"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// Every message goes to JSON and back through this file, whether it is a whole value or lies inside one.
// It has one of three forms: protobuf's JSON, the legacy form of package json, or [wireJSON].

// wireJSON stands for a message that protobuf's JSON cannot hold, such as an Any of an unknown type.
type wireJSON struct {
	Hex *string `json:"$hex"`
}

// messageReader reads the JSON of a message.
type messageReader struct {
	strict bool // it refuses a field that the message lacks
}

// writeMessage fails only for a message that could not be stored either.
func writeMessage(m proto.Message) ([]byte, error) {
	if !within(m.ProtoReflect(), maxDepth) {
		return nil, errTooDeep
	}
	if text, err := (protojson.MarshalOptions{AllowPartial: true}).Marshal(m); err == nil {
		return json.Marshal(json.RawMessage(text)) // without the spaces that protojson adds at random
	}

	// An error would stop a sink for good, at a message that is stored already.
	wire, err := appendWire(nil, m)
	if err != nil {
		return nil, err
	}
	return json.Marshal(wireJSON{new(hex.EncodeToString(wire))})
}

// readWire reads the form [wireJSON], and reports whether the text has it.
func readWire(text []byte, m proto.Message) (is bool, _ error) {
	var wire wireJSON
	if !bytes.Contains(text, []byte("$hex")) || unmarshalPlain(text, &wire, true) != nil || wire.Hex == nil {
		return false, nil
	}
	encoded, err := hex.DecodeString(*wire.Hex)
	if err == nil {
		err = DecodePart(encoded, m, false)
	}

	// A structpb.Struct may have this very key. It gets the wire form only if it has no other.
	if literal := m.ProtoReflect().New().Interface(); readProtobufJSON(text, literal) == nil {
		if _, unwritable := protojson.Marshal(m); err != nil || unwritable == nil {
			return false, nil
		}
	}
	return true, err
}

// readProtobufJSON reads protobuf's JSON, all of which must be known.
func readProtobufJSON(text []byte, m proto.Message) error {
	return protojson.UnmarshalOptions{AllowPartial: true}.Unmarshal(text, m)
}

// readSkipping reads protobuf's JSON, and skips the keys that the message lacks.
func readSkipping(text []byte, m proto.Message) error {
	if err := (protojson.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true}).Unmarshal(text, m); err != nil {
		return err
	}
	// That option also skips the unknown names of enums, which would then count as the first value.
	if err := checkEnums(text, m.ProtoReflect().Descriptor()); err != nil {
		return lossyError{err}
	}
	return nil
}

// wholeMessage reads a value that is a message. Those have always had protobuf's JSON, except in dead
// letters. So the legacy form comes last here.
func (r messageReader) wholeMessage(text []byte, m proto.Message) error {
	if is, err := readWire(text, m); is {
		return err
	}
	err := readProtobufJSON(text, m)
	if err != nil && !r.strict {
		if err = readSkipping(text, m); err == nil {
			err = checkKeysOfMessage(text, m.ProtoReflect())
		}
	}
	if err != nil && !r.readsAsLetter(text, m) {
		return err
	}
	return proto.CheckInitialized(m)
}

// readsAsLetter reads the legacy form only as a dead letter has it, so that no faulty text passes for it.
func (r messageReader) readsAsLetter(text []byte, m proto.Message) bool {
	if !readsAsLegacy(text, m) || !r.strict && proto.Size(m) == 0 { // a source refuses an object without keys
		return false
	}
	given, errGiven := json.Marshal(json.RawMessage(text)) // without spaces, and with the same escapes
	again, errAgain := json.Marshal(m)
	return errGiven == nil && errAgain == nil && bytes.Equal(given, again)
}

// ReadMessage reads any form of a message's JSON, and skips the keys that the message lacks.
func ReadMessage(text []byte, m proto.Message) error { return messageReader{}.message(text, m) }

// message reads a message inside another value. It may have the legacy form; see older.go.
func (r messageReader) message(text []byte, m proto.Message) error {
	if is, err := readWire(text, m); is {
		return err
	}
	err := readProtobufJSON(text, m)
	if err == nil || readsAsLegacy(text, m) {
		return nil
	}
	if !r.strict {
		err = readSkipping(text, m)
	}
	if err != nil {
		return r.lastResort(text, m, err)
	}
	preferFullerLegacy(text, m)
	return nil
}

// survivesLegacyForm reports whether package json writes all known fields of a message, in a text that
// wholeMessage reads back.
func survivesLegacyForm(m proto.Message) bool {
	text, err := json.Marshal(m)
	if err != nil {
		return false
	}
	read := m.ProtoReflect().New().Interface()
	if (messageReader{strict: true}).wholeMessage(text, read) != nil {
		return false
	}
	known, err := WithoutUnknown(m)
	return err == nil && proto.Equal(known, read)
}
