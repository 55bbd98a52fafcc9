package kafka

import (
	"strings"
	"testing"
)

func FuzzLogNameIsReadBack(f *testing.F) {
	f.Add(uint8(6), uint32(3), uint64(0), uint32(0), "kafka:t/00/0")
	f.Add(uint8(249), uint32(1<<32-1), uint64(1<<64-1), uint32(1<<32-1), "kafka:t")
	f.Fuzz(func(t *testing.T, length uint8, number uint32, start uint64, of uint32, other string) {
		l := logName{partition: partition{strings.Repeat("t", int(length)), int32(number >> 1)}, id: topicID{1}, of: int32(of >> 1)}
		if l.of > 0 {
			l.start = int64(start >> 1)
		}
		if got, is := parseLog(l.String(), l.topic); !is || got != l || len(l.String()) > 255 {
			t.Errorf("%q was read as %v, %t", l, got, is)
		}
		if got, is := parseLog(other, "t"); is && (got.String() != other || got.start < 0) {
			t.Errorf("%q was read as %v", other, got)
		}
	})
}
