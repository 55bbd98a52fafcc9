//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// feed adds a second app, whose facts are the rows of the first. It has the same kinds of keys.
var feed = feature{"feed", func(r *pipeline) {
	r.second = r.newStage("second", 1+r.plan.draw(2))
	r.second.follows = r.first.cluster
}}

var passedOn = sheaf.NewOutput[row]("passed-on")

// feedSource is the name under which the second app follows the first.
const feedSource = "first"

// factOf returns the fact that a row is for the second app.
func (r *pipeline) factOf(message row) fact {
	h, drew := fnv.New64a(), message.Try.Drew
	message.Try = try{}
	fmt.Fprint(h, message)
	id := mix(h.Sum64(), 1)
	return fact{ID: id, Drew: drew, At: message.At, Key: r.keyFor(id, func(k *kind) bool { return k == &tallies || message.At != 0 && !k.untied })}
}

// follow follows the first app. In a static cluster only one member does.
func (j *job) follow() error {
	if !j.elastic && j.p.id != j.members[0] {
		return nil
	}
	// The feed belongs to its first reader. If a fork came first, the real app would be refused.
	if j.trial && !j.r.second.hasFollowed.Load() {
		return errors.New("the real app has not followed the feed yet")
	}
	ctx := storehook.With(j.p.ctx, func(backend.Objects) backend.Objects { return j.p.other })
	_, err := j.in.Follow(ctx, feedSource, sheaf.MapFeed(passedOn.FromStore(backend.Local(j.folder)), j.r.factOf).UntilEnd())
	j.refusal.Store(&err)
	if err == nil {
		j.hasFollowed.Store(true)
	}
	return err
}

var errNotFollowing = errors.New("this process does not follow the feed")

// settle waits until the second app has sealed all that the first has.
func (j *job) settle(ctx context.Context) error {
	if refusal := j.refusal.Load(); refusal == nil || *refusal != nil {
		return errNotFollowing
	}
	return j.in.Settle(ctx)
}
