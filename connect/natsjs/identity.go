package natsjs

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// identity tells a stream from a later one with its name. NATS gives a stream no id, and servers up to 2.14.5 move its time of creation
// forward after restarts and updates. The times of its messages stay.
type identity struct {
	created time.Time
	reached uint64    // a sequence number that the stream has had; 0 if none is known
	by      time.Time // a time at which it had that number, on a server's clock
}

func identityOf(info *jetstream.StreamInfo) *identity {
	return &identity{info.Created, info.State.LastSeq, info.State.LastTime}
}

// matches reports whether a stream is the one with this identity.
func (id *identity) matches(info *jetstream.StreamInfo) bool {
	oldest, at := info.State.FirstSeq, info.State.FirstTime
	if info.State.Msgs == 0 {
		oldest, at = info.State.LastSeq, info.State.LastTime
	}
	switch {
	case info.Created.Equal(id.created):
		return true
	case info.Created.Before(id.created), oldest == 0, info.State.LastSeq < id.reached:
		return false
	case at.Unix() <= 0: // all messages have expired, and the server has forgotten their time
		return oldest == id.reached && info.Config.FirstSeq == 0
	case oldest <= id.reached: // a later stream would have got this number later
		return !at.After(id.by)
	}
	return at.Before(info.Created) && info.Config.Mirror == nil // a mirror copies the times of its origin
}

// logName is what the store knows of a source beside its position. The store binds it to the source before any message is read, so all
// members and all later runs agree on it.
type logName struct {
	base  string // names the stream, the subjects and the time of creation; or Config.Log
	start uint64 // the source began after this sequence number
}

const (
	createdWord = ", created "
	startWord   = ", started after message "
	maxBase     = maxName - len(startWord) - len("18446744073709551615") // leaves room for any start
)

func (l logName) String() string {
	if l.start == 0 {
		return l.base
	}
	return fmt.Sprint(l.base, startWord, l.start)
}

// parseLog is the inverse of [logName.String].
func parseLog(text string) logName {
	if i := strings.LastIndex(text, startWord); i >= 0 {
		start, _ := strconv.ParseUint(text[i+len(startWord):], 10, 64) // the comparison finds every mistake
		if l := (logName{text[:i], start}); l.String() == text {
			return l
		}
	}
	return logName{base: text}
}

// spellings returns the two ways in which a log's name may begin: with the stream and the subjects, or with their hash.
func (c *Config) spellings() (plain, hashed string) {
	name := strings.Join(append([]string{c.Stream}, c.Subjects...), " ")
	hashed = fmt.Sprintf("nats %x%s", sha256.Sum256([]byte(name)), createdWord)
	if len(name) > 200 {
		return hashed, hashed
	}
	return "nats " + name + createdWord, hashed
}

// newLog names the log of a source that the store does not know.
func (c *Config) newLog(created time.Time, start uint64) logName {
	if c.Log != "" {
		l := parseLog(c.Log)
		if l.start == 0 {
			l.start = start
		}
		return l
	}
	prefix, hashed := c.spellings()
	at := created.UTC().Format(time.RFC3339Nano)
	if start > 0 && len(prefix+at) > maxBase {
		prefix = hashed
	}
	return logName{prefix + at, start}
}

// continues reports whether a source with this configuration reads a log that the store knows.
func (c *Config) continues(l logName, info *jetstream.StreamInfo) bool {
	if c.Log != "" {
		return l.base == parseLog(c.Log).base
	}
	plain, hashed := c.spellings()
	for _, prefix := range []string{plain, hashed} {
		if at, is := strings.CutPrefix(l.base, prefix); is {
			created, err := time.Parse(time.RFC3339Nano, at)
			return err == nil && (&identity{created: created}).matches(info)
		}
	}
	return false
}
