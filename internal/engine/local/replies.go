package local

import (
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// Replies returns the room that stored replies take in the vnode with most.
func (p Parts) Replies() api.BoundStatus {
	b := api.BoundStatus{Name: "replies", Limit: receipt.MaxBytes}
	for _, s := range p.System.slots {
		b.Bytes = max(b.Bytes, s.shared.Load().ReplyBytes())
	}
	return b
}

// lookAtReplies reports a problem while a vnode is about to refuse idempotency keys.
func (p Parts) lookAtReplies() {
	const doing = "keep the replies to requests with an idempotency key"
	var why error
	for _, s := range p.System.slots {
		bytes, crowder := s.watch.Replies()
		switch {
		case bytes < receipt.WarnsFrom && crowder != nil:
			s.watch.NameCrowder(nil)
		case bytes >= receipt.WarnsFrom && why == nil:
			why = whyRepliesCrowd(int(s.vnode), crowder)
		}
	}
	if why == nil {
		p.Process.Problems().Fine(doing)
		return
	}
	p.Process.Problems().waits(api.ProblemMemory, doing, why)
}

func whyRepliesCrowd(vnode int, crowder any) error {
	whose := ""
	if crowder != nil {
		whose = fmt.Sprintf(", many of them of the key %.300s", fmt.Sprintf("%#v", crowder))
	}
	const text = "they take over %d MiB in vnode %d%s, and from %d MiB on a key with many gets no more: " +
		"lower Keep, or put the items of a batch into one command"
	return fmt.Errorf(text, receipt.WarnsFrom>>20, vnode, whose, receipt.MaxBytes>>20)
}
