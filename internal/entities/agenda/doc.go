// Package agenda lets an operator see what is pending in the entities of a store, pause calls, and
// end single items. It needs none of the app's types, and a program may run meanwhile.
//
// It reads sealed states, and writes only the steering of the ledger's record: the coordinator does
// the rest, now or at its next start.
package agenda
