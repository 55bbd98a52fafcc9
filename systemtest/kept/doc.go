// Package kept tests what becomes of a turn of a stream app that fails: it changes nothing, and work of which
// nobody hears waits for a fix, or is a letter in the store (I33). TestMendedBugLeavesNoTrace in package bed draws
// the same with faults and operations.
package kept
