package releasetest

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// PackJournal compresses the files of a store's journal, if it has one. They are megabytes of zeros
// after a few notes.
func PackJournal(store string) error {
	return replaceJournal(store, func(name string, data []byte) (string, []byte, error) {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(data)
		err = errors.Join(err, w.Close())
		return name + ".gz", packed.Bytes(), err
	})
}

// UnpackJournal undoes [PackJournal].
func UnpackJournal(store string) error {
	return replaceJournal(store, func(name string, packed []byte) (string, []byte, error) {
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			return "", nil, err
		}
		data, err := io.ReadAll(r)
		return strings.TrimSuffix(name, ".gz"), data, err
	})
}

// replaceJournal replaces each file of a journal by one with another name and other bytes.
func replaceJournal(store string, convert func(name string, data []byte) (string, []byte, error)) error {
	files, err := filepath.Glob(filepath.Join(store, "journal", "*"))
	if err != nil {
		return err
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		name, converted, err := convert(file, data)
		if err != nil {
			return err
		}
		err = errors.Join(os.Remove(file), os.WriteFile(name, converted, 0o666))
		if err != nil {
			return err
		}
	}
	return nil
}
