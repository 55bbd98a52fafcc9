// Package driver loads a program, runs the checks on it, and applies their fixes. It serves vet.Test
// and the command sheafvet, while go vet brings a driver of its own.
//
// The drivers of package analysis check the bodies of all dependencies, or compile them. That takes
// too long for a test that runs with each change. This one compiles no Go, and reads only the
// declarations of a package that is not the program's own and has nothing to do with entities.
package driver
