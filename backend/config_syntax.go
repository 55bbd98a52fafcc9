package backend

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/BurntSushi/toml"
)

const notTOML = `not valid TOML: want [table] or key = value, with text, times and sizes in quotes, as in "1s", ` +
	"and true or false in lower case"

// The parser's time and memory grow with the square of a file's depth, so these limits come before it.
const (
	maxConfigBytes = 1 << 20

	// maxConfigMarks limits the signs that make a key or a level: = . [ and {. A file that sets every key
	// has under 400.
	maxConfigMarks = 1000
)

// checkBulk refuses a file that is far larger or deeper than any configuration.
func checkBulk(data []byte) error {
	const remedy = "check its path, and the template that has written it"
	if len(data) > maxConfigBytes {
		return &ConfigError{"the file", "", "has more than 1 MiB", remedy}
	}
	bare := withoutTexts(string(data))
	marks := 0
	for _, mark := range []string{"=", ".", "[", "{"} {
		marks += strings.Count(bare, mark)
	}
	if marks > maxConfigMarks {
		return &ConfigError{"the file", "", "is nested too deeply, or has too many keys", remedy}
	}
	return nil
}

// syntaxError returns the place and the likely cause of a parser's error. It omits the parser's own
// message, which may contain a secret.
func syntaxError(data []byte, err error) error {
	if bytes.IndexByte(data, 0) >= 0 {
		return errors.New("not valid TOML: the file has zero bytes: save it as UTF-8")
	}
	parse, is := errors.AsType[toml.ParseError](err)
	if !is {
		return errors.New(notTOML)
	}
	var line string
	if lines := strings.Split(string(data), "\n"); parse.Position.Line >= 1 && parse.Position.Line <= len(lines) {
		line = lines[parse.Position.Line-1]
	}
	return fmt.Errorf("line %d, near key %q: %s", parse.Position.Line, parse.LastKey, causeIn(line, parse.Message))
}

// causeIn says what is wrong with a line, for which the parser has a message.
func causeIn(line, message string) string {
	says := func(text string) bool { return strings.Contains(message, text) }
	switch {
	case says("already been defined"):
		return "not valid TOML: it has a table or a key given twice: remove one"
	case strings.Contains(line, `\`) && (says("escape") || says("hexadecimal digits")):
		return "not valid TOML: a backslash in double quotes begins an escape: " +
			`put the value in single quotes, as in 'C:\data', or write \\`
	case says("invalid UTF-8"):
		return "not valid TOML: the text is not UTF-8: save the file as UTF-8"
	}

	// These come with text that was copied from a page, and look right in an editor.
	for _, r := range withoutTexts(line) {
		switch {
		case r <= unicode.MaxASCII:
		case unicode.In(r, unicode.Pi, unicode.Pf) || r == '„':
			return fmt.Sprintf(`not valid TOML: it has the typographic quote %U: replace it by "`, r)
		case unicode.IsSpace(r):
			return fmt.Sprintf("not valid TOML: it has a no-break space or the like, %U: replace it by a plain space", r)
		case !unicode.IsPrint(r):
			return fmt.Sprintf("not valid TOML: it has the invisible character %U: remove it", r)
		}
	}
	return notTOML
}

// withoutTexts returns TOML without its whole strings and its comments, in which any character may stand.
func withoutTexts(text string) string {
	const (
		long    = `"""(?:\\.|[^\\])*?"{3,5}|'''.*?'{3,5}`
		short   = `"(?:\\.|[^"\\\n])*"|'[^'\n]*'`
		comment = `#[^\n]*`
	)
	return regexp.MustCompile("(?s)"+long+"|"+short+"|"+comment).ReplaceAllString(text, "")
}
