package driver

import (
	"net/http"
	"sync/atomic"
)

// Versioned is a [Connection] that can tell from its server's answers whether deleted objects stay.
// Asking for the bucket's settings would need a further permission.
type Versioned interface {
	KeepsDeleted() bool
}

// Versions implements [Versioned] for a connection that embeds it. The zero value is ready.
type Versions struct{ seen atomic.Bool }

// KeepsDeleted reports whether an answer has shown that.
func (v *Versions) KeepsDeleted() bool { return v.seen.Load() }

// Watch returns a transport that looks at each answer.
func (v *Versions) Watch(next http.RoundTripper) http.RoundTripper { return versionWatch{v, next} }

type versionWatch struct {
	versions *Versions
	next     http.RoundTripper
}

func (w versionWatch) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := w.next.RoundTrip(r)
	if err == nil && showsVersions(r.Method, answer.Header) {
		w.versions.seen.Store(true)
	}
	return answer, err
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
