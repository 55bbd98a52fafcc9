package entity

import (
	"reflect"
	"strconv"
)

// An attempt can outlive a deploy: with PerMember, or if it succeeds although its coordinator has been
// replaced. Its result may then reach another version of the app, and no migration converts a result.
// So it comes with its version and with the digest of its type, and an entity that could misread it has
// the call made again.

// resultDigest is equal in two programs if their results have the same fields.
func (o *outside) resultDigest() string { return strconv.FormatUint(o.result.digest, 36) }

// resultSince returns the digest of some results; empty if a migration since a version has changed what
// they mean.
func (l *listing) resultSince(o *outside, version int) string {
	since := migration{entities: &entities{list: l}}
	since.Stored.Version = version
	if typeWithin(o.result.goType, since.isMigrated, map[reflect.Type]bool{}) != "" {
		return ""
	}
	return o.resultDigest()
}
