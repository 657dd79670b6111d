package hcl

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/internal/earlier"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// A site's playbook gets the shipped fragments of the newest release with which it is valid. So a copy gets later
// corrections for as long as they fit, and keeps working when fragments need or declare other names.

// earlierDir has a directory for each release, in the paths of shipped files.
const earlierDir = "earlier"

// attempt is the loading of one playbook with the shipped fragments of one release.
type attempt struct {
	release       string     // "" for the fragments of this program
	first         *inclusion // of a shipped fragment in a site's file; nil if there is none
	lacksFragment bool
	playbook      *Playbook
	found         engine.Diagnostics
}

// loadPlaybook reads one playbook; stack holds the files that led to it.
func (s *loader) loadPlaybook(path string, src []byte, stack []string) (*Playbook, engine.Diagnostics) {
	try := func(release string) *attempt {
		a := &attempt{release: release}
		a.playbook, a.found = s.loadWith(a, path, src, stack)
		return a
	}
	current := try("")
	if current.first == nil || !current.found.HasErrors() {
		return current.playbook, current.found
	}
	best := current
	for _, release := range s.listReleases(path) {
		if next := try(release); next.isBetterThan(best) {
			best = next
		}
		if !best.found.HasErrors() {
			s.sources[Shipped+"/"+pinFile(path)] = []byte(release)
			warning := current.warnOfRelease(release)
			best.playbook.planWarnings = append(best.playbook.planWarnings, warning)
			return best.playbook, append(best.found, warning)
		}
	}
	return best.playbook, best.found
}

func (a *attempt) listErrors() engine.Diagnostics {
	return lists.Filter(a.found, func(d engine.Diagnostic) bool { return d.Severity == engine.Error })
}

// isBetterThan also compares attempts with errors, so that a mistake in an old copy is reported by itself.
func (a *attempt) isBetterThan(other *attempt) bool {
	if a.playbook == nil {
		return false
	}
	if !a.found.HasErrors() || other.lacksFragment {
		return true
	}
	return len(a.listErrors()) < len(other.listErrors())
}

// warnOfRelease says that the fragments of a release replace those of this attempt, which has failed.
func (a *attempt) warnOfRelease(release string) engine.Diagnostic {
	include := a.first.block
	main := a.first.file.Main().Name
	d := diag.New(diag.EarlierFragments, "Playbook uses the fragments of an earlier release", include.LabelRanges[0],
		diag.Place{In: "include " + diag.Quote(include.Labels[0])},
		"%s does not fit the current fragments, so it gets those of release %s, without later improvements. "+
			"To get the improvements, extend the shipped playbook, or copy it again. "+
			"To keep the playbook as it is, replace the file with the output of %s.",
		main, release, advice.Inline("show", "--resolved", main))
	reason, _, _ := strings.Cut(a.listErrors()[0].Detail, "\n")
	d.Notes = []string{"With the current fragments: " + reason}
	return diag.Warn(d)
}

// pinFile names the source that says which release a playbook has got. A run stores it with its other sources, so
// that a later program resumes the run with the same fragments.
func pinFile(playbook string) string {
	return fmt.Sprintf("%s/release-of-%.8x", earlierDir, sha256.Sum256([]byte(playbook)))
}

// listReleases returns the releases whose fragments are tried with a playbook, in order.
func (s *loader) listReleases(playbook string) []string {
	if pinned, err := fs.ReadFile(s.shipped, pinFile(playbook)); err == nil {
		return []string{string(pinned)}
	}
	return earlier.Releases
}

// readShippedFragment returns the path and the text of a shipped fragment for the file that includes it.
func (s *loader) readShippedFragment(a *attempt, includer *syntax.File, file string) (string, []byte, error) {
	isCurrent := a.release == "" || isShipped(includer.Main().Name)
	name := file
	if !isCurrent {
		name = path.Join(earlierDir, a.release, file)
	}
	src, err := fs.ReadFile(s.shipped, name) // only a run has earlier fragments there
	if err != nil && !isCurrent {
		src, err = earlier.Read(a.release, file)
	}
	return Shipped + "/" + name, src, err
}
