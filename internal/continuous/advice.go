package continuous

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// This file has the mistakes with which a backup works, and looks healthy until it is needed.

// checking names them in a status warning.
const checking = "check the location of the backup"

// AdviceOnSetting returns a warning if state.backup has become a folder below the working directory
// without saying so; otherwise nil. That is what an unexpanded variable turns into, and the host of a
// bucket, or the address for another tool. The warning omits the value, which may hold a secret.
func AdviceOnSetting(backup string) error {
	first, _, _ := strings.Cut(filepath.ToSlash(backup), "/")
	isExplicit := filepath.IsAbs(backup) || first == "" || first == "." || first == ".."
	if isExplicit || strings.Contains(backup, "://") {
		return nil
	}
	return errors.New("state.backup is neither a URL nor a full path, so the backup goes to a folder of that name " +
		"in the working directory, which may be lost with this machine: Sheaf expands no variables, so give " +
		"a URL such as s3://bucket/prefix, or a full path, or begin with ./ if you mean that folder")
}

// adviceOnBucket returns what the answers of a location have shown of its rules; nil if none harms.
func adviceOnBucket(archive backend.Objects) error {
	advice := layout.HarmOfRules(archive)
	if layout.KeepsDeleted(archive) {
		const text = "the bucket keeps old versions, so it bills each object that thinning deletes, and holds " +
			"erased data beyond the date that Erase names: turn off versioning and soft delete"
		advice = errors.Join(advice, errors.New(text))
	}
	return advice
}

// advice follows a step. It returns what the operator should know of a location that works.
func (w *writer) advice() error {
	if w.archive == nil {
		return nil
	}
	if err := adviceOnBucket(w.archive); err != nil {
		return fmt.Errorf("%s: %w", w.to.name(), err)
	}
	return nil
}
