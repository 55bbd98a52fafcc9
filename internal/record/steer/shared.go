package steer

import "strings"

// AnyKind begins the type of a call that all kinds share, such as "*.mail".
const AnyKind = "*."

// ForAnyKind returns the name that a type such as "Order.mail" has if all kinds share it.
func ForAnyKind(callType string) string {
	_, request, _ := strings.Cut(callType, ".")
	return AnyKind + request
}

// PausedForOneKind returns why a shared type was paused while it belonged to one kind; empty if it was
// not. A deploy must not end that pause.
func (s *Steering) PausedForOneKind(shared string) (why string) {
	for _, p := range s.Pauses {
		if p.Why != "" && ForAnyKind(p.Type) == shared {
			return p.Why + " under the name " + p.Type
		}
	}
	return ""
}
