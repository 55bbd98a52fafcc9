// Package admission judges a deploy: whether a release of an app may run on a store, whether it can roll beside the
// release that runs, and whether that one could return.
//
// A start asks [Admit] and then [JudgeStored]. The checks of check.go take the same steps without a write, and
// return a [Verdict].
package admission
