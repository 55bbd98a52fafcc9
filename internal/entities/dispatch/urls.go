package dispatch

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// Package net/http puts the whole URL of a request into its error, and a URL may hold a key. The error of an attempt
// goes on to states, the status and traces, so it keeps only the scheme and the host. The rest of its text stays, since
// a program may branch on that.

// quotedURL matches the text of a [url.Error], which is all that is left of one after fmt.Errorf with %v.
//
//nolint:gochecknoglobals // a constant pattern
var quotedURL = regexp.MustCompile(`\b(?:Get|Head|Post|Put|Patch|Delete|Options|parse) ("\w+://(?:[^"\\]|\\.)*"): `)

// shortened is an error with another text.
type shortened struct {
	error
	text string
}

func (e *shortened) Error() string { return e.text }
func (e *shortened) Unwrap() error { return e.error }

// hideURLs returns the error of an attempt without the secrets of its URLs, and logs it whole if it had any.
func (s *environment) hideURLs(typeName string, a *Attempt, err error) error {
	if err == nil {
		return nil
	}
	whole := fmt.Sprint(err) // survives an Error method that panics
	text := withoutURLs(whole, err)
	if text == whole {
		return err
	}
	if omitted, admits := s.urlLog.admit(typeName, time.Now()); admits {
		s.Operating.(*inside.Operating).Log.Warn("an attempt of a call has failed, and only this line has its whole URL",
			zap.String("call", typeName), zap.String("id", a.SeenAs), zap.String("entity", a.Key),
			zap.String("error", whole), zap.Int("omitted", omitted))
	}
	return &shortened{err, text}
}

func withoutURLs(text string, err error) string {
	text = quotedURL.ReplaceAllStringFunc(text, func(found string) string {
		quoted := quotedURL.FindStringSubmatch(found)[1]
		address, _ := strconv.Unquote(quoted) // without a text nothing of it stays
		return strings.Replace(found, quoted, strconv.Quote(schemeAndHost(address)), 1)
	})

	// The error itself also names a URL that has no scheme, or that a wrapper has quoted once more.
	for _, cause := range errkind.Causes(err) {
		failed, is := cause.(*url.Error) //nolint:errorlint // the chain is unwrapped
		if !is || failed.URL == "" {
			continue
		}
		quoted, short := strconv.Quote(failed.URL), strconv.Quote(schemeAndHost(failed.URL))
		text = strings.ReplaceAll(text, quoted, short)
		text = strings.ReplaceAll(text, escaped(quoted), escaped(short))
	}
	return text
}

// escaped returns a text as it stands within quotes.
func escaped(text string) string {
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

// schemeAndHost keeps nothing of a malformed URL, in which a password may look like a host.
func schemeAndHost(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return "…"
	}
	return u.Scheme + "://" + u.Host
}

// linesPerMinute bounds the whole errors that the log gets for one type of calls. Further ones are only counted.
const linesPerMinute = 10

// urlLog keeps that bound.
type urlLog struct {
	mu     sync.Mutex
	byType map[string]loggedLines
}

type loggedLines struct {
	since          time.Time
	lines, omitted int
}

// admit reports whether a line may be logged now, and how many were omitted since the last.
func (l *urlLog) admit(typeName string, now time.Time) (omitted int, admits bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.byType[typeName]
	if now.Sub(x.since) >= time.Minute {
		x.since = now
		x.lines = 0
	}
	omitted, admits = x.omitted, x.lines < linesPerMinute
	if admits {
		x.lines++
		x.omitted = 0
	} else {
		x.omitted++
	}
	l.byType = setIn(l.byType, typeName, x)
	return omitted, admits
}
