package program

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// The old program is kept beside the new one, as a second name of its file: etcd-3.5.35.old. Until
// the run is done with it, the name ends with that of the run: etcd-3.5.35.old-RUN. So a rename is
// enough to put it back, and whoever looks at the host sees which run has not ended. What is kept
// of a symbolic link is the link.

// kept is an old program on the host.
type kept struct {
	Path    string `json:"path"` // of the program, without the ending
	Version string `json:"version"`
	Run     string `json:"run"` // that has replaced it and has not ended; "" if it has
}

func (k kept) name() string { return keptName(k.Path, k.Version, k.Run) }

func keptName(program, version, run string) string {
	if run != "" {
		run = "-" + run
	}
	return program + "-" + version + ".old" + run
}

var keptEnding = lazyregexp.New(`^(\d+\.\d+\.\d+[^/]*?)\.old(?:-([^.]+))?$`)

// parseKept parses lines of a path, a tab and the ending after its dash. unfinished are the files
// with new programs that did not get their place.
func parseKept(lines []string) (all []kept, unfinished []string) {
	for _, line := range lines {
		file, ending, _ := strings.Cut(line, "\t")
		if m := keptEnding.FindStringSubmatch(ending); m != nil {
			all = append(all, kept{Path: file, Version: m[1], Run: m[2]})
		} else if strings.HasSuffix(ending, ".new") {
			unfinished = append(unfinished, file+"-"+ending)
		}
	}
	slices.SortStableFunc(all, func(a, b kept) int { return strings.Compare(a.name(), b.name()) })
	return slices.Compact(all), unfinished // a link above several programs is listed for each
}

// keepAs returns the name under which a run keeps what is at a path. It keeps only what was there
// before the run.
func (s state) keepAs(path, run string) string {
	for _, k := range ofRun(s.kept, run) {
		if k.Path == path {
			return k.name()
		}
	}
	return keptName(path, s.From, run)
}

// ofRun returns what a run has replaced.
func ofRun(all []kept, run string) []kept {
	return lists.Filter(all, func(k kept) bool { return k.Run == run })
}

// refuseLeft refuses a host where another run has not ended. Nobody has seen etcd work with the
// present program then, so a failure could not be undone.
func (s state) refuseLeft(host string, k kept) state {
	return s.refuse(fmt.Sprintf("to undo that run: %s. To continue it: %s. "+
		"If it was started on another machine, run %s. If that finds nothing, decide which binary is right: rename %s to %s, or remove it",
		advice.Inline("abort", k.Run), advice.Inline("resume", k.Run), advice.Inline("repair"), k.name(), k.Path),
		"on %s, run %s has replaced %s and has not finished", host, k.Run, k.Path)
}

// findLeft returns what a run other than this one has replaced without finishing; nil if there is nothing.
func findLeft(all []kept, run string) *kept {
	return lists.Find(all, func(k kept) bool { return k.Run != "" && k.Run != run })
}

// FindUnfinished returns another run that has replaced the binary on the host of l and has not finished; "" if there is none.
func FindUnfinished(ctx context.Context, l engine.Look) (run string, err error) {
	u, start, err := readStart(ctx, l.Host, l.Cluster.Unit)
	if _, isImage := start.Image(); err != nil || len(start.Argv) == 0 || isImage {
		return "", err
	}
	said, err := askAboutProgram(ctx, l.Host, u, start, false, true)
	all, _ := parseKept(said["kept"])
	if left := findLeft(all, l.RunID); left != nil {
		return left.Run, err
	}
	return "", err
}
