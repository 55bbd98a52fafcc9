//go:build slow

package keys_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

func TestRequestThatARestoreHasLostNamesTheSameWork(t *testing.T) {
	onEachStore(t, func(t *testing.T, b *bank) {
		// The clock of the store already lags when the backup is made.
		b.close()
		<-time.After(5 * time.Hour)
		b.open()
		b.want("before the backup", "a", 1)
		b.close()
		backup := backend.Local(t.TempDir())
		_, err := sheaf.Backup(t.Context(), b.state, backup, sheaf.BackupOptions{})
		must(t, err)

		// With this gap, the request is in another period than the backup by the time of its turn.
		b.open()
		<-time.After(keep + time.Second)
		lost := b.want("after the backup", "b", 2)
		b.crash()

		<-time.After(9*time.Hour + keep/2)
		b.state.Path = t.TempDir()
		_, err = sheaf.Restore(t.Context(), backup, b.state, 0)
		must(t, err)
		b.open()
		b.want("a request that the backup has", "a", 1)
		if again := b.want("after the restore", "b", 2); again != lost || lost == "" {
			t.Errorf("the lost request has named the work %q, and now %q", lost, again)
		}
	})
}

func TestKeyThatComesAgainNamesOtherWork(t *testing.T) {
	onEachStore(t, func(t *testing.T, b *bank) {
		random, all, last := rand.New(rand.NewPCG(1, 2)), names{}, 0
		once := sheaf.Once{ID: "a", Keep: 8 * time.Minute}
		for step := range 12 {
			// These lie on both sides of a receipt's expiry, and of its sweep.
			minutes := []int{0, 7, 9, 12, 14, 19}
			<-time.After(time.Duration(minutes[random.IntN(len(minutes))]) * time.Minute)
			if random.IntN(3) == 0 {
				b.crash()
				<-time.After(time.Duration(minutes[random.IntN(len(minutes))]) * time.Minute)
				b.open()
			}
			number, err := entity.AskOnce(t.Context(), b.in, once, "ann", deposit{})
			must(t, err)
			if number > last {
				all.add(t, b.work, "step ", step)
			}
			last = number
		}
		if last < 6 {
			t.Errorf("only %d requests were new", last)
		}
	})
}

func TestOnlyARequestWithAKeyNamesWork(t *testing.T) {
	onEachStore(t, func(t *testing.T, b *bank) {
		all := names{}
		all.add(t, b.want("one key", "a", 1), "one key")
		all.add(t, b.want("another key", "b", 2), "another key")
		_, err := entity.Ask(t.Context(), b.in, "ann", deposit{})
		must(t, err)
		if b.work != "" {
			t.Errorf("a request without a key names the work %q", b.work)
		}
	})
}
