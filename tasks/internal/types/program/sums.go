package program

import (
	"net/url"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// The lines of sha256sum, with or without --binary; and of its --tag, of BSD and of openssl.
var (
	plainSum  = lazyregexp.New(`^\\?([0-9a-fA-F]{64})[ \t]+\*?(.+)$`)
	taggedSum = lazyregexp.New(`^\\?SHA2?-?256 ?\((.+)\) ?= ?([0-9a-fA-F]{64})$`)
)

// sumsIn returns the different sums that a list has for a file. The list may have been made in a folder
// above, and on Windows. If it has no line for the file, elsewhere has the sums of files with that
// name in other folders: the file may have been moved.
func sumsIn(list []byte, location string) (own, elsewhere []string) {
	if u, err := url.Parse(location); err == nil && isURL(location) {
		location = u.Path
	}
	for _, line := range strings.FieldsFunc(string(input.Decode(list)), func(r rune) bool { return r == '\n' || r == '\r' || r == 0 }) {
		line = strings.Trim(line, " \t\ufeff")
		var sum, name string
		if m := plainSum.FindStringSubmatch(line); m != nil {
			sum, name = m[1], m[2]
		} else if m := taggedSum.FindStringSubmatch(line); m != nil {
			sum, name = m[2], m[1]
		}
		sum, name = strings.ToLower(sum), path.Clean(strings.ReplaceAll(name, `\`, "/"))
		switch {
		case sum == "":
		case strings.HasSuffix(path.Join("/", location), path.Join("/", name)):
			own = append(own, sum)
		case path.Base(name) == path.Base(location):
			elsewhere = append(elsewhere, sum)
		}
	}
	return lists.Union(own), elsewhere
}
