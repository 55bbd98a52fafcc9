package receipt

import "bytes"

// unreadable begins no value of CBOR or protobuf.
const unreadable = "\xff"

// Unreadable returns what a sender gets in place of a remembered answer that it would misread. It is
// no refusal, since the request has counted.
func Unreadable(why error) []byte { return []byte(unreadable + why.Error()) }

// WhyUnreadable returns the reason in what [Unreadable] returned; false for an answer.
func WhyUnreadable(answer []byte) (string, bool) {
	why, is := bytes.CutPrefix(answer, []byte(unreadable))
	if !is {
		return "", false
	}
	return string(why), true
}
