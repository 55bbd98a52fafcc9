// Package mask takes the secrets of a program out of what the monitor shows to anybody.
//
// It has two rules. A URL keeps only its scheme and its host. And from where a text may continue with
// the value of a panic or with a refusal, only known phrases of the library stay.
//
// Both read texts, and no marks on errors: a problem is only a text once it has crossed the network,
// was stored in an entity, or is over. So a new problem that quotes a panic or a refusal
// must use the words of [opening].
package mask

import (
	"regexp"
	"strings"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/partition/stall"
	"github.com/sheaf-go/sheaf/vnode"
)

// Hidden stands for a part that was taken out.
const Hidden = "[hidden]"

// quoted matches a name or a key, which may hold any of the words that are looked for.
const quoted = `"(?:[^"\\]|\\.)*"`

//nolint:gochecknoglobals // constant patterns
var (
	// opening matches the library's last words before a text that the program may have written.
	opening = anyOf(
		`(?:panicked|(?:was|were|request) rejected)(?:`+quoted+`|.)*?: `,
		`panic: |it could not begin: `,
		`(?:waits in|holds) entity `+quoted+`: `,
		`has ended in entity `+quoted+`, but (?:`+quoted+`|[^:(])*(?:: )?`,
		`: invalid (?:port|URL escape) `, // package url quotes a piece, which may be of a password
	)

	// phrase matches what is worth keeping after an opening. One that is missing here is only hidden.
	phrase = anyOf(
		`^it has waited for .*`+pending.OnlyWaits+`$`, // package findings reads that end
		`(?:it|its goroutine)? panicked(?: at [\w.-]+:\d+)?: `,
		`; keys that it leaves out until they change: \w+`,
		literal(extension.ErrUnknownCommand)+`(?:: `+quoted+`: list it among the parts of the app)?`,
		literal(api.ErrLevel), literal(api.ErrSkipped), literal(api.ErrFuture),
		literal(stall.ErrTimeout), literal(vnode.ErrMultiplied), literal(errkind.ErrInDoubt),
		`the call has failed, and has neither a step nor a method Done to hear of it: `,
		` \(its method Refused has not run, since that takes a sender of the kind \w+, and not \w+\)`,
		`its saga cannot do without it, and it was refused: `,
		`its state or its code has changed since its last try: `,
		`it has stopped nothing, and runs again after the hold: `,
		`: see sheaf pending|it waits for a fix: `,
		`give it the method Failed\(\*entity\.Turn, \*\w+, error\), which may be empty`,
		`if that takes back an earlier step, start it in the Undo of that step`,
		`to keep that, return entity\.Keep\(err\)`,
		`give the step Undo\(func\(\) \{ … \}\) to take it back, or Stays\(\) if nothing does`,
		`after entity\.ErrInDoubt return nil or entity\.Keep\(err\); or ask the service, and run sheaf fail-pending`,
		`a try before the upgrade of Sheaf may have made the call \w+ under another id`,
		`call Cancel before the first Wait`,
		`take it back without a result too`,
	)
)

func anyOf(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)` + strings.Join(patterns, "|"))
}

func literal(err error) string { return regexp.QuoteMeta(err.Error()) }

// Text returns a text of the library, which may quote the program, without the program's secrets.
func Text(text string) string { return textAbout("", text) }

// textAbout is [Text], but leaves one URL as it is.
func textAbout(public, text string) string {
	if at := opening.FindStringIndex(text); at != nil {
		text = text[:at[1]] + onlyPhrases(text[at[1]:])
	}
	return address.ReplaceAllStringFunc(text, func(found string) string {
		return maskAddress(found, public)
	})
}

// onlyPhrases hides each stretch of a text that is no known phrase.
func onlyPhrases(text string) string {
	var shown strings.Builder
	end := 0
	for _, at := range phrase.FindAllStringIndex(text, -1) {
		if at[0] > end {
			shown.WriteString(Hidden)
		}
		shown.WriteString(text[at[0]:at[1]])
		end = at[1]
	}
	if end < len(text) {
		shown.WriteString(Hidden)
	}
	return shown.String()
}
