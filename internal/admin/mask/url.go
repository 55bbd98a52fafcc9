package mask

import (
	"regexp"
	"strings"
)

const scheme = `[a-zA-Z][a-zA-Z0-9+.-]*://`

//nolint:gochecknoglobals // constant patterns
var (
	// address matches a URL. In quotes it may hold spaces, and the closing one may have been cut off.
	address = anyOf(
		`\b(?:Get|Head|Post|Put|Patch|Delete|Options|parse) `+quoted+`?`, // a url.Error needs no scheme
		`"`+scheme+quoted[1:]+`?`,
		scheme+`\S*`,
	)

	// urlParts matches the scheme, the authority and the rest.
	urlParts = regexp.MustCompile(`(?s)^(` + scheme + `)([^/?#]*)(.*)$`)

	plainHost = regexp.MustCompile(`^(?:[\pL\d_.-]*|\[[\da-fA-F:.]+\])(?::\d+)?$`)
)

// maskAddress masks the URL in a match of [address], unless it is the public one.
func maskAddress(found, public string) string {
	before, url := "", found
	if quote := strings.IndexByte(found, '"'); quote >= 0 && !strings.Contains(found[:quote], "://") {
		before, url = found[:quote+1], found[quote+1:]
	}
	url = strings.TrimRight(url, `"\:;,.)`) // the sentence continues
	after := found[len(before)+len(url):]
	if url == public {
		return found
	}
	return before + schemeAndHost(url) + after
}

// schemeAndHost does not use package url, since the URL of a failing call is often malformed.
func schemeAndHost(url string) string {
	parts := urlParts.FindStringSubmatch(url)
	if parts == nil {
		return Hidden
	}
	authority, rest := parts[2], parts[3]
	host := authority[strings.LastIndexByte(authority, '@')+1:]

	// A password with a slash ends the authority early, and its beginning then looks like a host.
	mayBePassword := strings.Contains(rest, "@") && strings.ContainsAny(authority, ":@")
	if mayBePassword || !plainHost.MatchString(host) {
		return parts[1] + Hidden
	}
	if rest == "" || rest == "/" {
		return parts[1] + host + rest
	}
	return parts[1] + host + "/" + Hidden
}
