package lifecycle

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
)

// mustBeOutside refuses a place for backups within their store: whoever empties the store, as a restore demands, would delete them.
func mustBeOutside(backups, state backend.Config) error {
	if !Within(backups, state) {
		return nil
	}
	return &backend.ConfigError{
		Key: "backup location", Value: backend.RedactURL(NameOf(backups)), Problem: "inside the store, so it would be lost with that",
		Remedy: "name another directory or bucket",
	}
}

// Within reports whether a place is another one, or lies inside that.
func Within(inner, outer backend.Config) bool {
	server, path := addressOf(inner)
	own, root := addressOf(outer)
	return server != "" && server == own && strings.HasPrefix(path, root)
}

// addressOf returns where a place is, and its path there with a slash at its end. Both are empty for one in memory.
func addressOf(place backend.Config) (server, path string) {
	if dir, local := place.LocalDir(); local {
		return "file", strings.TrimSuffix(filepath.ToSlash(resolved(dir)), "/") + "/"
	}
	u, err := backend.ParseURL(place.URL)
	if err != nil || u.Scheme == "mem" {
		return "", ""
	}
	endpoint := strings.TrimSuffix(cmp.Or(place.Storage.Endpoint, u.Query.Get("endpoint"), u.Query.Get("domain")), "/")
	return fmt.Sprint(u.Scheme, " ", endpoint, " ", u.Bucket), strings.TrimPrefix(u.Prefix+"/", "/")
}

// resolved returns the absolute path of a directory without links, though its last parts may not exist yet.
func resolved(dir string) string {
	dir, _ = filepath.Abs(dir) // without a working directory, opening it fails
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		return target
	}
	if parent := filepath.Dir(dir); parent != dir {
		return filepath.Join(resolved(parent), filepath.Base(dir))
	}
	return dir
}
