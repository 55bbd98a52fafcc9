package tables_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/internal/tables"
)

// openIn returns the open files in a directory, the room that they take, and their lengths.
func openIn(t *testing.T, dir string) (files int, room, length int64) {
	t.Helper()
	all, err := filepath.Glob("/proc/self/fd/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range all {
		var stat syscall.Stat_t
		if target, _ := os.Readlink(fd); strings.HasPrefix(target, dir) && syscall.Stat(fd, &stat) == nil {
			files, room, length = files+1, room+512*stat.Blocks, length+stat.Size
		}
	}
	return files, room, length
}

func TestCopiesShareAFewFilesAndGiveTheirRoomBack(t *testing.T) {
	type copied struct {
		file tables.File
		data []byte
	}
	dir, chance := t.TempDir(), rand.New(rand.NewPCG(1, 1))
	disk := tables.NewPacks(tables.Directory(dir))
	var live []copied
	closeOne := func() {
		i := chance.IntN(len(live))
		c, got := live[i], make([]byte, len(live[i].data))
		live = slices.Delete(live, i, i+1)
		if _, err := c.file.ReadAt(got, 0); err != nil || !bytes.Equal(got, c.data) {
			t.Fatalf("a copy of %d bytes has changed: %v", len(got), err)
		}
		if err := c.file.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := c.file.ReadAt(got, 0); !errors.Is(err, os.ErrClosed) {
			t.Fatalf("a read after Close: %v", err)
		}
	}
	const most, largest = 400, 40 << 10
	for n := range 5 * most {
		data := bytes.Repeat([]byte{byte(n), byte(n >> 8)}, 1+chance.IntN(largest/2))
		f, err := disk.Create(int64(len(data)))
		for part := range slices.Chunk(data, 10_000) {
			if err == nil {
				_, err = f.Write(part)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if live = append(live, copied{f, data}); len(live) > most {
			closeOne()
		}
	}
	files, full, length := openIn(t, dir)
	if files > 32 || length > most*largest {
		t.Errorf("%d copies take %d files with a length of %d", most, files, length)
	}
	for len(live) > most/4 {
		closeOne()
	}
	if _, room, _ := openIn(t, dir); room > full/2 {
		t.Errorf("a quarter of the copies take %d bytes, and all took %d", room, full)
	}
	for len(live) > 0 {
		closeOne()
	}
	if files, _, _ := openIn(t, dir); files > 0 {
		t.Errorf("%d files are left open", files)
	}
}
