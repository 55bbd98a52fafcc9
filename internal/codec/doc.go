// Package codec is the default encoding of states, events and messages: canonical CBOR, with a fast path for plain types. It also lists the
// shape of a type, by which a store notices that a program has changed it, and converts encoded values
// to and from JSON.
//
// # Times
//
//	null                                                     the zero time
//	"2026-03-25T09:00:00+01:00"                              UTC, a fixed offset, or the machine's zone (RFC 3339)
//	0x5a4f4e45("2026-03-25T09:00:00+01:00[Europe/Berlin]")   a named zone (RFC 9557), from format 11 on
//
// The tag is Sheaf's own. It lets a reader without the type tell such a time from a text; see [WithoutZones].
// The text alone decides the instant and the offset: a reader ignores a name that it lacks, or that does not fit.
package codec
