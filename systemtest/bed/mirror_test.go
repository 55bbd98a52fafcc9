//go:build slow

package bed_test

import "testing"

// TestMirrorsAreRight is [TestFeaturesAreRightTogether] for the SQL mirror (I35), with one app and the features that
// concern the store. Two of three schedules have entities with collections, and the third has a stream app.
func TestMirrorsAreRight(t *testing.T) {
	total := campaign(t, func(w *world) {
		r := newMirrorPipeline(w)
		mirrored.add(r)
		r.runToEnd()
	})
	if total.all["schedules"] < 200 || *bedSkip != "" {
		return
	}
	for _, name := range []string{
		"checked mirrors", "replies in mirrors", "lost mirrors", "earlier mirrors", "erased mirrors", "lost disks",
		"faults of a mirror's disk",
	} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

func newMirrorPipeline(w *world) *pipeline {
	if w.seed%3 != 1 {
		return newRackPipeline(w)
	}
	return newPipeline(w, []feature{reversible, journals, continuousBackup, asks, expiry, tables, heldLevel, erasing})
}
