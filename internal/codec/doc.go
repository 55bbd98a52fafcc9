// Package codec is the default encoding of states, events and messages: canonical CBOR, with a fast path for plain types. It also lists the
// shape of a type, by which a store notices that a program has changed it, and converts encoded values
// to and from JSON.
package codec
