package driver

import (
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

// Versions implements [Versioned] for a connection that embeds it. The zero value is ready.
type Versions struct{ seen, expires, archives atomic.Bool }

// KeepsDeleted reports whether an answer has shown that.
func (v *Versions) KeepsDeleted() bool { return v.seen.Load() }

// Expires reports whether an answer has named the date on which a rule deletes its object.
func (v *Versions) Expires() bool { return v.expires.Load() }

// Archives reports whether an answer has named a storage class whose objects cannot be read at once.
func (v *Versions) Archives() bool { return v.archives.Load() }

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
	if strings.Contains(answer.Header.Get("X-Amz-Expiration"), "expiry-date") { // some servers say NotImplemented
		w.versions.expires.Store(true)
	}
	if showsArchive(answer.Header) {
		w.versions.archives.Store(true)
	}
	return answer, nil
}

func showsArchive(h http.Header) bool {
	class := h.Get("X-Amz-Storage-Class")
	return class == "GLACIER" || class == "DEEP_ARCHIVE" ||
		h.Get("X-Ms-Access-Tier") == "Archive" || h.Get("X-Ms-Error-Code") == "BlobArchived"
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
