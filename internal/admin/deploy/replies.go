package deploy

import (
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/partition/delta"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/vnode"
)

// Replies finds the replies that entities keep for repeated requests, and that a release cannot read.
type Replies struct {
	misreads func(key string, answer []byte) error
	now      int64 // on the clock of idempotency keys, as the release will find it

	mu         sync.Mutex // guards all below, since several vnodes are read at once
	unreadable int
	example    string // the lowest of their descriptions, so that each check names the same
}

// NewReplies takes the function Misreads of inside.Extension, and the clock of the newest record.
func NewReplies(misreads func(key string, answer []byte) error, clock receipt.Clock) *Replies {
	return &Replies{misreads: misreads, now: clock.Resume(time.Now().UnixMilli()).Sealed}
}

// take looks at the deltas of one vnode.
func (r *Replies) take(deltas [][]byte) error {
	answers := map[uint64][][]byte{} // by the hash of their key
	err := delta.Fold(deltas, func(e vnode.Entry) error {
		if !e.Receipt || e.Kept {
			return nil
		}
		if answer, hash := receipt.AnswerIn(e.Key, e.Value, r.now); answer != nil {
			answers[hash] = append(answers[hash], answer)
		}
		return nil
	})
	if err != nil || len(answers) == 0 {
		return err
	}

	// A receipt has only the hash of its key. The key says which kind of entity has replied.
	keys := vnode.NewKeyOps[string]()
	err = delta.Fold(deltas, func(e vnode.Entry) error {
		if !e.Receipt {
			hash := keys.Hash(string(e.Key))
			r.judge(string(e.Key), answers[hash])
			delete(answers, hash)
		}
		return nil
	})
	for _, ofGone := range answers {
		r.judge("", ofGone)
	}
	return err
}

func (r *Replies) judge(key string, answers [][]byte) {
	for _, answer := range answers {
		why := r.misreads(key, answer)
		if why == nil {
			continue
		}
		example := fmt.Sprintf("one of an entity without a state (%v)", why)
		if key != "" {
			example = fmt.Sprintf("one of %.200q (%v)", key, why)
		}
		r.mu.Lock()
		r.unreadable++
		if r.example == "" || example < r.example {
			r.example = example
		}
		r.mu.Unlock()
	}
}

// Warnings returns what the replies mean for the release; nil if it can read all.
func (r *Replies) Warnings() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unreadable == 0 {
		return nil
	}
	const text = "the release cannot read %d of the replies that are stored under idempotency keys, such as %s; " +
		"a retry of such a request gets ErrAnswerType until its key expires, " +
		"so keep the old question, and give the new one another name"
	return []string{fmt.Sprintf(text, r.unreadable, r.example)}
}
