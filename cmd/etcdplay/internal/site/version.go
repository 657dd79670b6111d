package site

import (
	"cmp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// version is set by the linker, by make.
var version string

// release is the release that this source becomes.
const release = "0.1.0"

// Version is the version of this program: the linker's, or that of the module from
// which go install built it.
func Version() string {
	if version != "" {
		return version
	}
	if info, ok := readBuildInfo(); ok {
		return findVersion(info)
	}
	return release
}

var readBuildInfo = sync.OnceValues(debug.ReadBuildInfo)

// findVersion returns the version of etcdplay's module, which in a site's program is a dependency.
func findVersion(info *debug.BuildInfo) string {
	for _, m := range append(slices.Clip(info.Deps), &info.Main) {
		if m.Path == "github.com/etcdplay/etcdplay" {
			return moduleVersion(cmp.Or(m.Replace, m).Version)
		}
	}
	return release
}

// moduleVersion is a Go module's version in the form of this program's: a commit without a
// release is the next release with the commit after a plus sign, which no comparison of
// versions reads.
func moduleVersion(v string) string {
	if !module.IsPseudoVersion(v) && semver.IsValid(v) {
		return strings.TrimPrefix(v, "v")
	}
	rev, err := module.PseudoVersionRev(v)
	if err != nil {
		return release // "(devel)"
	}
	return release + "+" + rev
}
