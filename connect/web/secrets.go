package web

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// The error of a webhook reaches the log and the monitor's page. A receiver may quote the request in its response, and the path, the query or a
// header is often the only credential. It may quote them escaped for URLs, JSON or HTML, so they are compared word by word.

// secrets holds the words of a request that an error must not show, in lower case.
type secrets []string

func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

func secretsOf(req *http.Request) secrets {
	query, _ := url.QueryUnescape(req.URL.RawQuery) // empty if it is malformed; its raw form is listed too
	texts := []string{req.URL.Path, req.URL.EscapedPath(), req.URL.RawQuery, query}
	if user := req.URL.User; user != nil {
		password, _ := user.Password()
		texts = append(texts, user.Username(), password, base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	for name, values := range req.Header {
		if name != "Content-Type" && name != keyHeader {
			texts = append(texts, values...)
		}
	}
	return strings.FieldsFunc(strings.ToLower(strings.Join(texts, " ")), isSeparator)
}

// sharedRun is the number of bytes in a row by which a word is taken for a part of a secret, or for one with an escape stuck to it.
const sharedRun = 5

func (s secrets) has(word string) bool {
	word = strings.ToLower(word)
	return slices.ContainsFunc(s, func(secret string) bool {
		for i := 0; i+sharedRun <= len(word); i++ {
			if strings.Contains(secret, word[i:i+sharedRun]) {
				return true
			}
		}
		const longestEscape = len("u002f")
		return word == secret || len(secret) > 2 && strings.HasSuffix(word, secret) && len(word)-len(secret) <= longestEscape
	})
}

// mask replaces each word of a text that is one of the secrets.
func (s secrets) mask(text string) string {
	var out strings.Builder
	for text != "" {
		gap := len(text) - len(strings.TrimLeftFunc(text, isSeparator))
		out.WriteString(text[:gap])
		text = text[gap:]
		end := strings.IndexFunc(text, isSeparator)
		if end < 0 {
			end = len(text)
		}
		if end > 0 && s.has(text[:end]) {
			out.WriteString("***")
		} else {
			out.WriteString(text[:end])
		}
		text = text[end:]
	}
	return out.String()
}

// maskedError is an error with a text that shows no secret.
type maskedError struct {
	text string
	err  error
}

func (e *maskedError) Error() string { return e.text }

func (e *maskedError) Unwrap() error { return e.err }
