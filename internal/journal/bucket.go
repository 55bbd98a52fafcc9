package journal

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/sheaf-go/sheaf/backend"
)

// copied is the journal of a store whose directory was copied to a bucket. It can only be read.
type copied struct {
	ctx     context.Context //nolint:containedctx // a Disk takes none, and this one serves one call
	objects backend.Objects
}

func (c copied) Open(name string, _ bool) (File, error) {
	data, err := c.objects.Get(c.ctx, folder+"/"+name, backend.Range{})
	if errors.Is(err, backend.ErrNotFound) {
		return nil, fs.ErrNotExist
	}
	if err != nil {
		return nil, err
	}
	return copiedFile{bytes.NewReader(data)}, nil
}

func (c copied) Remove() (err error) {
	for _, name := range []string{"0", "1", "lock"} {
		err = errors.Join(err, c.objects.Delete(c.ctx, folder+"/"+name))
	}
	return err
}

// removeEnded is [RemoveEnded]. It leaves the objects of others alone.
func (c copied) removeEnded() error {
	for _, name := range []string{"0", "1"} {
		start, err := c.objects.Get(c.ctx, folder+"/"+name, backend.Range{Size: int64(len(magic))})
		switch {
		case errors.Is(err, backend.ErrNotFound), errors.Is(err, io.ErrUnexpectedEOF):
		case err != nil:
			return err
		case string(start) == magic:
			return c.Remove()
		}
	}
	return nil
}

func (copied) TakeToken() (Token, error) { return nil, errors.ErrUnsupported }
func (copied) Revoke() error             { return nil }
func (copied) Held() bool                { return false }

type copiedFile struct{ *bytes.Reader }

func (f copiedFile) Size() (int64, error)             { return f.Reader.Size(), nil }
func (copiedFile) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }
func (copiedFile) Truncate(int64) error               { return errors.ErrUnsupported }
func (copiedFile) Sync() error                        { return errors.ErrUnsupported }
func (copiedFile) Close() error                       { return nil }
