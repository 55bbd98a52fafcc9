package backend

import (
	"os"
	"time"

	"github.com/gofrs/flock"
	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"

	cloud "github.com/sheaf-go/sheaf/backend/internal/driver"
)

// Disk gives tests access to the steps of the file driver.
type Disk struct {
	Sync     func(f *os.File) error
	Link     func(temp, final string) error
	Rename   func(temp, final string) error
	Mkdir    func(string, os.FileMode) error
	SyncName func(final string) error
	SyncDir  func(dir string) error
}

// OSDisk returns the real steps.
func OSDisk() Disk {
	d := osDisk()
	return Disk{Sync: d.sync, Link: d.link, Rename: d.rename, Mkdir: d.mkdir, SyncName: d.syncName, SyncDir: d.syncDir}
}

// MakeDir makes the directory of a store.
func MakeDir(dir string, d Disk) error { return disk{mkdir: d.Mkdir, syncDir: d.SyncDir}.makeDir(dir) }

// OpenFileDriver opens the file driver on a directory.
func OpenFileDriver(root string, d Disk) (driver.Bucket, error) {
	temp, err := openTempDir(root)
	if err != nil {
		return nil, err
	}
	f := openFileDriver(root, temp)
	f.disk = disk{sync: d.Sync, link: d.Link, rename: d.Rename, syncName: d.SyncName, syncDir: d.SyncDir}
	return f, nil
}

// Probe is the check that runs when a store is opened.
var Probe = probe

// FileName and KeySegment map keys to names and back.
var (
	FileName   = fileName
	KeySegment = keySegment
)

// NewStore makes a store over a bucket.
func NewStore(b *blob.Bucket) *Store {
	return Config{}.newStore(b)
}

// LockFile locks a file that other processes may remove.
func LockFile(path string, try func(*flock.Flock) (bool, error)) (*flock.Flock, bool, error) {
	return lockFile(path, try)
}

// NewServerStore makes a store over a bucket on a server.
func NewServerStore(b *blob.Bucket, c cloud.Connection) *Store {
	s := NewStore(b)
	s.remote = c
	return s
}

// Bucket returns the bucket that holds the store's objects.
func (s *Store) Bucket() *blob.Bucket { return s.objects }

// Single is the interface on which Objects is built.
type (
	Single = requests
	Listed = listedObject
)

// ErrTransient marks errors after which a request is repeated.
var ErrTransient = errTransient

func NewListed(key string, size int64) Listed { return Listed{key: key, size: size} }

// Repeating makes a store from single requests. lot draws by how much a pause is shortened, retries counts the repeated
// requests, and closing ends the store.
func Repeating(r Single, lot func() float64) (objects Objects, retries func() int64, closing func()) {
	g, count := newGate(), &requestCounts{}
	ask := func(time.Duration) requests { return r }
	return &retrying{requests: ask, count: count, wait: g.wait, jitter: lot}, func() int64 { return count.now().Total().Repeated }, g.shut
}
