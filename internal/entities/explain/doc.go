// Package explain says what an entity waits for, from its encoded state and from what the coordinator
// knows. It has no I/O and needs none of the app's types. The dashboard and sheaf why show its values.
//
// All texts in these values are safe to print: a key is as [KeyText] returns it, and any other text of
// the program as [Visible] does.
package explain
