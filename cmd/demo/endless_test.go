package main_test

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// endless is an input that repeats the rows of a file until the test ends it. A test that kills or stops processes
// therefore never runs out of rows, however slow the machine is.
//
// All processes must find the end behind the same pass. So entry n of a directory says what follows pass n: a reader
// creates it as a directory to go on, or the test creates it as a file to end the input. Only one of them can succeed.
type endless struct {
	path   string // file with the rows of one pass
	passes string // directory with an entry for each pass
}

// passesFlag makes the input of demo run endless. Only the test binary knows this flag.
const passesFlag = "--passes"

func newEndless(t *testing.T, path string) endless { return endless{path, t.TempDir()} }

// flags returns the flags with which demo run reads the input, and some more.
func (e endless) flags(more ...string) []string {
	return append([]string{"--input", e.path, passesFlag, e.passes}, more...)
}

// end ends the input behind the last pass that a reader has begun, and returns the number of passes. It may be called twice.
func (e endless) end(t *testing.T) int {
	t.Helper()
	for pass := 1; ; pass++ {
		entry := filepath.Join(e.passes, strconv.Itoa(pass))
		err := os.WriteFile(entry, nil, 0o666)
		if err == nil {
			return pass
		}
		if info, statErr := os.Stat(entry); statErr != nil || !info.IsDir() {
			t.Fatal(err)
		}
	}
}

// repeater reads the text of an endless input.
type repeater struct {
	open   func() (io.ReadCloser, error) // opens the text of one pass
	passes string                        // see endless

	pass int // number of passes that were begun
	file io.Closer
	text *bufio.Reader // reads file
}

// begin begins a pass. Only the first one has the header.
func (r *repeater) begin() error {
	file, err := r.open()
	if err != nil {
		return err
	}
	r.pass, r.file, r.text = r.pass+1, file, bufio.NewReader(file)
	if r.pass > 1 {
		_, err = r.text.ReadSlice('\n')
	}
	return err
}

func (r *repeater) Read(into []byte) (int, error) {
	if _, err := r.text.Peek(1); err != nil {
		if err == io.EOF {
			err = r.next()
		}
		if err != nil {
			return 0, err
		}
	}
	return r.text.Read(into)
}

// next begins the next pass; it returns io.EOF if the test has ended the input.
func (r *repeater) next() error {
	entry := filepath.Join(r.passes, strconv.Itoa(r.pass))
	if err := os.Mkdir(entry, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Stat(entry)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return io.EOF
	}
	return errors.Join(r.Close(), r.begin())
}

func (r *repeater) Close() error { return r.file.Close() }
