//go:build !linux

package journal

func forFrames(f osFile) File { return f }
