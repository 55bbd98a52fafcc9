//go:build slow

package bed_test

import (
	"testing"
	"time"
)

// TestRowsAreRight is [TestFeaturesAreRightTogether] for collections alone (I28). Its only app has the
// racks, so each operation and fault meets rows, and a schedule costs a fraction. It draws all features
// that concern the store.
func TestRowsAreRight(t *testing.T) {
	total := campaign(t, func(w *world) { newRackPipeline(w).runToEnd() })
	if total.all["schedules"] < 200 {
		return
	}
	wanted := []string{
		"gaps", "followed rows", "watched states", "stale watches", "changes of maps",
		"reads of tables from the store", "lost disks", "stores that have risen", "savepoints of a rise",
	}
	for _, way := range mishandlings {
		wanted = append(wanted, "rows undone by "+way)
	}
	for _, trial := range rackTrials {
		wanted = append(wanted, trial.name)
	}
	for _, name := range wanted {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

type rackKinds struct{ Rack *Rack }

func newRackPipeline(w *world) *pipeline {
	r := &pipeline{world: w, gap: 60 * time.Millisecond, seen: map[string]bool{}, changed: make(chan struct{})}
	r.shopIsAlone = true
	r.shop = r.newStage(shopName, 1+w.plan.draw(3))
	r.first = r.shop
	r.drawFeatures([]feature{reversible, journals, continuousBackup, tables, heldLevel, observed, erasing})

	r.payments = newPayments(w)
	r.bank = newEmptyBank(r.shop, releases{converting: oneOf[uint](w.plan, 0, 0xff, 0xfe)})
	r.racks = drawRacks(r)
	r.endings = append(r.endings, r.awaitRacks)
	return r
}
