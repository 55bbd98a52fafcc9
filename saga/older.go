package saga

// This file reads what earlier releases of Sheaf have stored.

// olderFlags are those that a [Start] could have up to release v0.8.0. They always hold, and are only read, since the
// codec of commands refuses a field that their type lacks.
type olderFlags struct {
	IgnoredKeyWithInput bool `json:"KeyWithInput,omitempty"`
	IgnoredStrict       bool `json:"Strict,omitempty"`
}

// hasTokenOfKeyAlone reports whether the saga began with a key, and without the first of those flags.
func (r run) hasTokenOfKeyAlone(key string) bool { return r.Private.Token == r.tokenOf(key, "") }
