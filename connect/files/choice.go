package files

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// wanted reports whether a name fits the pattern, and is neither hidden nor temporary.
func wanted(name, pattern string) bool {
	if strings.HasPrefix(name, ".") {
		return false
	}
	name, pattern = strings.ToLower(name), strings.ToLower(pattern)
	for _, temporary := range []string{".tmp", ".part", "~"} {
		if strings.HasSuffix(name, temporary) && !strings.HasSuffix(pattern, temporary) {
			return false
		}
	}
	is, _ := filepath.Match(pattern, name) // list has checked it
	return is || pattern == ""
}

// markers matches the files that Hadoop, Spark, tools for checksums, Windows and Office put beside data.
//
//nolint:gochecknoglobals // constant
var markers = regexp.MustCompile(`(?i)^(_(success|failed|failure|done|ready|temporary|(common_)?metadata|manifest)(\.(json|txt))?` +
	`|_(started|committed)_(vacuum)?[0-9]+|thumbs\.db|desktop\.ini|~\$.*|.*(\.(crc|md5|sha1|sha256|sha512)|_\$folder\$))$`)

// isMarker reports whether a file is a marker that the pattern does not ask for.
func isMarker(name, pattern string) bool {
	return markers.MatchString(name) && !strings.HasPrefix(pattern, "_") && !markers.MatchString(pattern)
}

func unpackedName(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst")
}

// linksWithin reports whether an entry of a folder is a symbolic link to a name that the source reads anyway. That file need not exist.
func linksWithin(dir string, link fs.DirEntry, pattern string) bool {
	if link.Type()&fs.ModeSymlink == 0 {
		return false
	}
	target, err := os.Readlink(filepath.Join(dir, link.Name()))
	if err != nil || !wanted(filepath.Base(target), pattern) || isMarker(filepath.Base(target), pattern) {
		return false
	}
	parent, _ := filepath.Split(target)
	if !filepath.IsAbs(target) {
		parent = dir + string(filepath.Separator) + parent // Join would resolve .. without regard to links
	}
	here, errHere := os.Stat(dir)
	there, errThere := os.Stat(parent)
	return errHere == nil && errThere == nil && os.SameFile(here, there)
}

// identity returns what all names of a file share. The folder's path has no links.
func identity(dir string, name fs.DirEntry, info fs.FileInfo) (path string) {
	if path = filepath.Join(dir, name.Name()); name.Type()&fs.ModeSymlink != 0 {
		target, _ := filepath.EvalSymlinks(path)
		path = cmp.Or(target, path)
	}
	return cmp.Or(sharedInode(info), path)
}
