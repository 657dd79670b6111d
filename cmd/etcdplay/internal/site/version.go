package site

import (
	"cmp"
	"fmt"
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

// Commit returns the first 12 digits of the commit of etcdplay that this binary was built from,
// followed by "+dirty" if the checkout had uncommitted changes or untracked files. It returns "" if Go did not
// record the commit, as with go install of a tagged version, or a build outside of git.
func Commit() string {
	if info, ok := readBuildInfo(); ok {
		return findCommit(info)
	}
	return ""
}

var readBuildInfo = sync.OnceValues(debug.ReadBuildInfo)

const modulePath = "github.com/etcdplay/etcdplay"

// findModule returns etcdplay's module, which in a site's program is a dependency.
func findModule(info *debug.BuildInfo) debug.Module {
	for _, m := range append(slices.Clip(info.Deps), &info.Main) {
		if m.Path == modulePath {
			return *cmp.Or(m.Replace, m)
		}
	}
	return debug.Module{}
}

func findVersion(info *debug.BuildInfo) string {
	return moduleVersion(findModule(info).Version)
}

func findCommit(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	// The settings describe another repository in a site's program, and in a copy of the source within
	// that repository. Go gives such a copy no version.
	isOwnModule := info.Main.Path == modulePath && semver.IsValid(info.Main.Version)
	isOwnCheckout := isOwnModule && settings["vcs.revision"] != ""
	if !isOwnCheckout {
		commit, _ := module.PseudoVersionRev(findModule(info).Version) // other versions name no commit
		return commit
	}
	commit := fmt.Sprintf("%.12s", settings["vcs.revision"])
	if settings["vcs.modified"] == "true" {
		return commit + "+dirty"
	}
	return commit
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
