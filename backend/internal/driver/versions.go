package driver

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
)

// Versioned is a [Connection] that can tell from its server's answers whether deleted objects stay,
// and whether others go. Asking for the bucket's settings would need a further permission.
type Versioned interface {
	KeepsDeleted() bool
	Expires() bool
	Archives() bool
}

// Inquirer is a [Versioned] connection whose server shows these things only when it is asked.
type Inquirer interface {
	// Inquire calls remove, which deletes an object, and returns its error. Once in the life of the
	// connection, it asks what would have become of the object, and what has.
	Inquire(ctx context.Context, key string, remove func() error) error
}

// Versions implements [Versioned] for a connection that embeds it. The zero value is ready.
type Versions struct{ seen, expires, archives atomic.Bool }

// KeepsDeleted reports whether an answer has shown that.
func (v *Versions) KeepsDeleted() bool { return v.seen.Load() }

// Expires reports whether an answer has named the date on which a rule deletes its object.
func (v *Versions) Expires() bool { return v.expires.Load() }

// Archives reports whether an answer has named an archive class.
func (v *Versions) Archives() bool { return v.archives.Load() }

// NoteKept notes that the server still has an object that was deleted.
func (v *Versions) NoteKept() { v.seen.Store(true) }

// NoteClass notes the storage class of an object, and reports whether that is an archive class.
func (v *Versions) NoteClass(class string) (isArchive bool) {
	switch class {
	case "GLACIER", "DEEP_ARCHIVE", "Archive", "ARCHIVE": // S3's two, Azure's, Google's
		v.archives.Store(true)
		return true
	}
	return false
}

// Watch returns a transport that looks at each answer, and serves [OnProgress].
func (v *Versions) Watch(next http.RoundTripper) http.RoundTripper {
	return versionWatch{v, WithProgress(next)}
}

type versionWatch struct {
	versions *Versions
	next     http.RoundTripper
}

func (w versionWatch) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := w.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if showsVersions(r.Method, answer.Header) {
		w.versions.seen.Store(true)
	}
	if showsExpiry(answer.Header) {
		w.versions.expires.Store(true)
	}
	for _, name := range []string{"X-Amz-Storage-Class", "X-Ms-Access-Tier", "X-Goog-Storage-Class"} {
		w.versions.NoteClass(answer.Header.Get(name))
	}
	if answer.Header.Get("X-Ms-Error-Code") == "BlobArchived" {
		w.versions.archives.Store(true)
	}
	return answer, nil
}

func showsExpiry(h http.Header) bool {
	return strings.Contains(h.Get("X-Amz-Expiration"), "expiry-date") || // some servers say NotImplemented
		h.Get("X-Goog-Expiration") != ""
}

func showsVersions(method string, h http.Header) bool {
	// While versioning is suspended, S3 gives objects the version "null", which a delete does remove.
	// Cloudflare's R2 keeps no versions, but names one in its answer to a write.
	s3 := h.Get("X-Amz-Version-Id")
	writes := method == http.MethodPut || method == http.MethodPost
	return s3 != "" && s3 != "null" && !writes ||
		h.Get("X-Ms-Version-Id") != "" ||
		h.Get("X-Ms-Delete-Type-Permanent") == "false" // Azure's soft delete
}
