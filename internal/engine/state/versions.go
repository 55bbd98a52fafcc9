package state

import (
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// versions reads the states that any version of the app up to this one has encoded.
type versions[S any] struct {
	version int
	program backend.Program
	codec   vnode.Codec[S]
	migrate func(from int, state []byte) (S, error) // nil: the codec reads older states
}

func newVersions[K vnode.Key, S any](cfg Config[K, S]) versions[S] {
	return versions[S]{version: cfg.Program.AppVersion, program: cfg.Program, codec: cfg.Codec, migrate: cfg.Migrate}
}

// keeps reports whether the states of a record need no conversion.
func (s versions[S]) keeps(rec *backend.Record) bool { return protocol.KeepsStates(rec, s.program) }

// ofRecord is of for the states of a record.
func (s versions[S]) ofRecord(rec *backend.Record) (vnode.Codec[S], error) {
	if s.keeps(rec) {
		return s.codec, nil
	}
	return s.of(rec.StateVersion)
}

// of returns the codec that reads the states of a version, and writes those of this one. It fails with a
// [backend.VersionError] if the version is newer.
func (s versions[S]) of(version int) (vnode.Codec[S], error) {
	switch {
	case version > s.version:
		return nil, &backend.VersionError{Store: version, Program: s.version}
	case version == s.version || s.migrate == nil:
		return s.codec, nil
	}
	return olderStates[S]{s.codec, version, s.migrate}, nil
}

// olderStates decodes the states of an older version.
type olderStates[S any] struct {
	vnode.Codec[S]
	from    int
	migrate func(from int, state []byte) (S, error)
}

// Decode implements [vnode.Codec].
func (c olderStates[S]) Decode(src []byte, v *S) (err error) {
	*v, err = c.migrate(c.from, src)
	return err
}
