package releases

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"

	"github.com/hashicorp/go-version"
)

// release is a release of etcd as somebody wrote it.
type release struct {
	text    string           // without a leading v
	minor   string           // "3.5"
	v       *version.Version // nil if only the minor release is given
	numbers []int            // two or three
	suffix  string           // what follows the numbers
}

// A suffix can be that of a pre-release (3.6.0-rc.1), which is older than the release; of a
// vendor (3.5.30-k3s1), whose build does the same; or of a package (3.4.30+dfsg-1), which
// its etcd does not know.
var (
	releasePattern    = lazyregexp.New(`^(\d{1,4}\.\d{1,4})(\.\d{1,4})?([^\d\s]\S*)?$`)
	suffixPattern     = lazyregexp.New(`^[-+~A-Za-z][-A-Za-z0-9+~.]*$`)
	preReleasePattern = lazyregexp.New(`^[-~]?(alpha|beta|rc|pre|dev)[.]?[0-9]*`)
	packagePattern    = lazyregexp.New(`^(\+|-[0-9])`)
)

// Numbers returns the major, minor and patch number of a version of etcd, such as v3.5.30-k3s1. It returns two numbers
// for 3.5, and nil for a text that is not a version.
func Numbers(text string) []int {
	r, _ := read(text)
	return r.numbers
}

// Minor returns "3.5" for v3.5.30, and "" for a text that is not a version.
func Minor(text string) string {
	r, _ := read(text)
	return r.minor
}

// Compare orders versions for sorting. 3.6 counts as 3.6.0, and a text that is not a version comes first.
func Compare(a, b string) int {
	x, isVersionA := read(a)
	y, isVersionB := read(b)
	if !isVersionA || !isVersionB {
		return slices.Compare(x.numbers, y.numbers)
	}
	return x.withPatch().compare(y.withPatch())
}

// IsAtLeast reports whether a version is known to be limit or later. A limit such as 3.6 includes its pre-releases.
//
// IsAtLeast and IsBefore are both false if a text is not a version. So a safety check must ask for what it needs, and
// must not negate the opposite question.
func IsAtLeast(text, limit string) bool {
	order, ok := compareWithLimit(text, limit)
	return ok && order >= 0
}

// IsBefore reports whether a version is known to be older than limit. See IsAtLeast.
func IsBefore(text, limit string) bool {
	order, ok := compareWithLimit(text, limit)
	return ok && order < 0
}

func compareWithLimit(text, limit string) (order int, ok bool) {
	r, isVersion := read(text)
	l, isLimit := read(limit)
	switch {
	case !isVersion || !isLimit:
		return 0, false
	case l.v == nil:
		return slices.Compare(r.numbers[:2], l.numbers), true
	}
	return r.withPatch().compare(l), true
}

// read is the parser of etcd's versions. It accepts any suffix, because vendors choose their own.
func read(text string) (r release, ok bool) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "v")
	parts := releasePattern.FindStringSubmatch(text)
	if parts == nil {
		return release{}, false
	}
	number := parts[1] + parts[2]
	r = release{text: text, minor: parts[1], suffix: parts[3]}
	if packagePattern.MatchString(r.suffix) {
		r.text = number
	}
	if pre := preReleasePattern.FindString(r.suffix); pre != "" {
		number += "-" + strings.TrimLeft(pre, "-~")
	}
	v, err := version.NewVersion(number)
	if err != nil {
		return release{}, false
	}
	if parts[2] == "" {
		r.numbers = v.Segments()[:2]
	} else {
		r.numbers, r.v = v.Segments(), v
	}
	return r, true
}

// parse reads a release that an upgrade can name, such as 3.6.16, v3.6.16, 3.6.0-rc.1, 3.5.30-k3s1 or 3.6. It refuses
// unusual suffixes, because the text becomes part of paths and URLs.
func parse(text string) (r release, ok bool) {
	r, ok = read(text)
	hasUsualSuffix := r.v != nil && suffixPattern.MatchString(r.suffix)
	if r.suffix != "" && !hasUsualSuffix {
		return release{}, false
	}
	return r, ok
}

// withPatch returns 3.6.0 for 3.6.
func (r release) withPatch() release {
	if r.v == nil {
		return mustParse(r.minor + ".0")
	}
	return r
}

// mustParse is for the releases of the tables.
func mustParse(text string) release {
	r, ok := parse(text)
	if !ok {
		panic("not a release: " + text)
	}
	return r
}

func (r release) compare(other release) int { return r.v.Compare(other.v) }

func (r release) olderThan(text string) bool { return r.compare(mustParse(text)) < 0 }
