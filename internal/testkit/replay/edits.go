package main

import "slices"

// edit replaces a text that occurs exactly once in a file of the installed Go. It adds no line, so
// stack traces still match the installed files. What it calls is in the folder runtime.
type edit struct {
	file     string // relative to GOROOT/src
	old, new string
}

func before(file, anchor, code string) edit { return edit{file, anchor, code + "; " + anchor} }
func after(file, anchor, code string) edit  { return edit{file, anchor, anchor + "; " + code} }

// atStart puts code at the start of the function whose signature ends with a text.
func atStart(file, signature, code string) edit {
	return edit{file, signature + " {", signature + " { " + code + ";"}
}

// runtimeEdits returns the edits of package runtime, but for those of [hashEdits].
func runtimeEdits() []edit {
	return slices.Concat(bubbleEdits(), chanceEdits(), clockEdits(), queueEdits(), pointEdits())
}

// bubbleEdits begin and end a replay with its bubble.
func bubbleEdits() []edit {
	return []edit{
		after("runtime/synctest.go", "bubble.now = synctestBaseTime", "replayBegin()"),
		after("runtime/synctest.go", "total := bubble.total", "replayEnd()"),

		// The program sizes its pools for more processors than the one that it has.
		after("runtime/debug.go", "ret := int(gomaxprocs)", "if replaying() { ret = replayProcs }"),
	}
}

// chanceEdits let the seed decide what the runtime leaves to chance.
func chanceEdits() []edit {
	const keepCache = "if replaying() { return oldC }"
	return []edit{
		// The keys of hashes are the same in each process.
		before("runtime/rand.go", "globalRand.state.Init(*seed)", "clear(seed[:])"),

		// The order of maps, math/rand, and the case that a select takes.
		atStart("runtime/rand.go", "func rand() uint64",
			"if use := replayRandUse(); use >= 0 { return replayDraw(use) }"),
		{
			"runtime/select.go", "cheaprandn(uint32(norder + 1))",
			"replayBelow(replayOfSelect, uint32(norder+1))",
		},

		// Among the timers of one instant, each has the rank that it got when it was made. It
		// cannot get it when it starts: a select starts its timers in the order of their addresses.
		after("runtime/time.go", "lockInit(&t.mu, lockRankTimer)",
			"t.rand = replayBelow(replayOfTimers, 1<<31)"),
		{"runtime/time.go", "t.rand = cheaprand()", "if !replaying() { t.rand = cheaprand() }"},

		// These caches grow by chance, and their allocations would count as points.
		atStart("runtime/iface.go", "tab *itab) *abi.TypeAssertCache", keepCache),
		atStart("runtime/iface.go", "tab *itab) *abi.InterfaceSwitchCache", keepCache),
	}
}

// clockEdits keep real time from deciding anything.
func clockEdits() []edit {
	return []edit{
		// A mutex goes to a goroutine that has waited for long.
		atStart("runtime/sema.go", "func internal_sync_nanotime() int64",
			"if replaying() { return getg().bubble.now }"),

		// The monitor takes the processor from a goroutine that has run, or been in a system call,
		// for long.
		atStart("runtime/proc.go", "func retake(now int64) uint32", "if gomaxprocs == 1 { return 0 }"),
	}
}

// queueEdits give the bubble a run queue of its own.
func queueEdits() []edit {
	return []edit{
		atStart("runtime/proc.go", "func runqput(pp *p, gp *g, next bool)",
			"if replayOwns(gp) { replayPut(gp); return }"),
		before("runtime/proc.go", "// Poll network.",
			"if replayAnyReady() { return replayTake(), false, false }"),

		// A goroutine that yields goes through runqput too, and not to the global queue.
		{
			"runtime/proc.go", "if preempted && sched.gcwaiting.Load() {",
			"if replayOwns(gp) || preempted && sched.gcwaiting.Load() {",
		},
	}
}

// pointEdits mark where a goroutine may be overtaken: at a send, a select and an allocation.
func pointEdits() []edit {
	const point = "replayPoint()"
	return []edit{
		atStart("runtime/chan.go", "ep unsafe.Pointer, block bool, callerpc uintptr) bool", point),
		atStart("runtime/select.go", "nsends, nrecvs int, block bool) (int, bool)", point),
		atStart("runtime/malloc.go",
			"func mallocgc(size uintptr, typ *_type, needzero bool) unsafe.Pointer", point),
	}
}

// identityEdits give each process the same id and host name, since the lease of a backup stores both.
func identityEdits() []edit {
	return []edit{
		atStart("os/exec.go", "func Getpid() int", "return 1"),
		atStart("os/sys.go", "func Hostname() (name string, err error)", `return "replay", nil`),
	}
}

// hashFile has the hash for processors without AES.
const hashFile = "internal/runtime/maps/runtime_hash64.go"

// hashEdits make that hash see serial numbers instead of addresses.
func hashEdits() []edit {
	return []edit{
		{hashFile, "return uintptr(readUnaligned64(p))", "return replaySerial(uintptr(readUnaligned64(p)))"},
		atStart(hashFile, "func memHash64Fallback(k uint64, seed uintptr) uintptr", // the key is passed by value
			"k = uint64(replaySerial(uintptr(k)))"),
	}
}
