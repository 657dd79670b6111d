package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// WhyOutdated returns what a restart of the active unit u, whose start s is, would bring into effect: one reason for
// each file that is newer than the etcd process, and for settings or a binary that the process does not have.
// A file that a plan writes is newer. It is an error if the process cannot be seen.
func (s Start) WhyOutdated(ctx context.Context, r conn.Reader, u conn.Unit) (reasons []string, err error) {
	p, err := s.readProcess(ctx, r, u.MainPID)
	if err != nil {
		return nil, err
	}
	if p == nil || p.Began.IsZero() {
		return nil, fmt.Errorf("%s is active, but its etcd process cannot be seen, so it is not known whether it needs a restart", u.Name)
	}
	changes := s.compareWith(ctx, r, *p)
	if len(changes.Settings) > 0 {
		reasons = append(reasons, "settings have changed: "+strings.Join(changes.Settings, ", "))
	}
	if changes.Program {
		reasons = append(reasons, "the binary has been replaced")
	}
	ofSystemd := listUnitPaths(u)
	for _, file := range lists.Without(lists.Union(ofSystemd, source.Paths(s.sources)), "") {
		since := p.Began
		if !slices.Contains(ofSystemd, file) {
			since = since.Add(time.Second) // the unit's own scripts may write it at each start
		}
		switch info, err := conn.Follow(ctx, r, file); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case info.MTime.IsZero() || info.MTime.After(since):
			reasons = append(reasons, file+" is newer than the process")
		}
	}
	return reasons, nil
}

// listUnitPaths returns the files that systemd reads for a unit. Only the directory of its drop-ins shows that one
// was removed. Generated files are left out, because each reload of systemd writes them again.
func listUnitPaths(u conn.Unit) []string {
	if !TraitsOf(u.Name).IsUnit {
		return nil
	}
	paths := append([]string{u.FragmentPath, path.Join("/etc/systemd/system", u.Name+".d")}, u.DropInPaths...)
	return slices.DeleteFunc(paths, unitfiles.IsGenerated)
}

// WrittenSinceStart returns those of the host's files that were written after the etcd of the unit began; none if
// that cannot be seen. One that is written within a second is taken for the work of the unit's own scripts.
func (s Start) WrittenSinceStart(ctx context.Context, r conn.Reader, files ...string) (written []string) {
	p, _ := s.readProcess(ctx, r, s.mainPID)
	if p == nil || p.Began.IsZero() {
		return nil
	}
	for _, file := range files {
		// No restart would be later than a date in the future.
		if info, err := conn.Follow(ctx, r, file); err == nil && info.MTime.After(p.Began.Add(time.Second)) && time.Until(info.MTime) < time.Minute {
			written = append(written, file)
		}
	}
	return written
}
