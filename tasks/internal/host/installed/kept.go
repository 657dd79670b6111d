package installed

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// The old program is kept beside the new one, as a second name of its file: etcd-3.5.35.old. Until
// the run is done with it, the name ends with that of the run: etcd-3.5.35.old-RUN. So a rename is
// enough to put it back, and whoever looks at the host sees which run has not ended. What is kept
// of a symbolic link is the link.

// Kept is an old program on the host.
type Kept struct {
	Path    string `json:"path"` // of the program, without the ending
	Version string `json:"version"`
	Run     string `json:"run"` // that has replaced it and has not ended; "" if it has
}

func (k Kept) Name() string { return KeptName(k.Path, k.Version, k.Run) }

func KeptName(program, version, run string) string {
	if run != "" {
		run = "-" + run
	}
	return program + "-" + version + ".old" + run
}

var keptEnding = lazyregexp.New(`^(\d+\.\d+\.\d+[^/]*?)\.old(?:-([^.]+))?$`)

// ParseKept parses lines of a path, a tab and the ending after its dash. unfinished are the files
// with new programs that did not get their place.
func ParseKept(lines []string) (all []Kept, unfinished []string) {
	for _, line := range lines {
		file, ending, _ := strings.Cut(line, "\t")
		if m := keptEnding.FindStringSubmatch(ending); m != nil {
			all = append(all, Kept{Path: file, Version: m[1], Run: m[2]})
		} else if strings.HasSuffix(ending, ".new") {
			unfinished = append(unfinished, file+"-"+ending)
		}
	}
	slices.SortStableFunc(all, func(a, b Kept) int { return strings.Compare(a.Name(), b.Name()) })
	return slices.Compact(all), unfinished // a link above several programs is listed for each
}

// FindLeft returns what a run other than this one has replaced without finishing; nil if there is nothing.
func FindLeft(all []Kept, run string) *Kept {
	return lists.Find(all, func(k Kept) bool { return k.Run != "" && k.Run != run })
}

// FindUnfinished returns another run that has replaced the binary on the host of l and has not finished; "" if there is none.
func FindUnfinished(ctx context.Context, l engine.Look) (run string, err error) {
	u, start, err := ReadStart(ctx, l.Host, l.Cluster.Unit)
	if _, isImage := start.Image(); err != nil || len(start.Argv) == 0 || isImage {
		return "", err
	}
	said, err := AskAboutProgram(ctx, l.Host, u, start, false, true)
	all, _ := ParseKept(said["kept"])
	if left := FindLeft(all, l.RunID); left != nil {
		return left.Run, err
	}
	return "", err
}
