// Package cold lets the states of a vnode leave the memory (I21). Package vnode keeps the rules, and the engine's package tables does the reading and writing.
//
// The lowest slices of the vnode's chain are then tables, which form its [TableSet]. The newest of them
// is the floor. Memory holds every entry that has changed since, so a capture that reaches back to the
// floor reads nothing. Any other entry may leave at a seal, and is fetched before its next turn.
//
// When the entries above the floor fill a part of the vnode's share of the memory, its capture is a [Flush]: it becomes a table, and takes in the older ones of
// about its size.
package cold
