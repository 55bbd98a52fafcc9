//go:build slow

package entity

// StopCall lets tests do what only a saga can.
func StopCall(t *Turn, id string) bool { return t.stopCall(id) }
