// Package source indexes the syntax and the types of one package for the checks of package vet.
//
// It answers plain questions: which function a call calls, where a variable has got its value, and
// whether one statement can run after another. It judges nothing.
//
// Functions and types are named by text, so that facts can carry them to other packages. The path of
// Sheaf is left out: "entity.Send", "entity.Turn.Until", but "net/http.Client.Do".
//
// The index follows direct calls and local variables, but no interface and no table of functions. If
// it does not know an answer, it returns nil or "". Its functions take these values too, so that a
// check can ask several questions in a row, and stays silent about what it cannot see.
package source
