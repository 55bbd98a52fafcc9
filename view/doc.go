// Package view keeps a read-only copy of the committed states of an app in memory: in a member, or in any
// process that may read the store.
//
// A view always shows one epoch (a checkpoint), and reads only what has changed since. Lookups take no
// lock and never wait, so an update of another app may use a view as a lookup table. A view can also
// watch a key, and keep sorted indexes.
//
//	rates, err := view.Open(ctx, ratesStore, view.Config[string, int64]{})
//	rate, found := rates.Get("EUR")
//
// A snapshot shows each transaction of entities whole or not at all.
//
// All readers share the states of a view. Do not change what they point to.
package view
