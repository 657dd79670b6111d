package schedulecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// This file finds the last segment of each listed recorder. It asks the backup destinations, because a recorder keeps
// running when it cannot log in or store anything.

const segmentsPatience = 15 * time.Second

// addLastSegments completes the recorders among the timers. It returns a paragraph for each that lags, or may lag.
func addLastSegments(ui *console.Console, f scheduleFlags, all []timers.Timer) (text string) {
	for _, t := range all {
		if t.Recorder == nil {
			continue
		}
		last, err := readLastRange(ui, f, t)
		if err != nil {
			t.Recorder.LastSegmentProblem = prose.OneLine(err.Error())
			text += fmt.Sprintf("\nThe last segment of cluster %s is not known: %s\n", t.Cluster, t.Recorder.LastSegmentProblem)
			continue
		}
		t.Recorder.LastSegment = last.Until
		if last.IsStale(time.Now()) {
			text += fmt.Sprintf("\nBackup destination %s has no current segment of cluster %s. To see why, run on %s:\n  journalctl -u %s\n",
				last.Place, t.Cluster, timers.HostTitle(f.on), t.Recorder.Unit)
		}
	}
	return text
}

func readLastRange(ui *console.Console, f scheduleFlags, t timers.Timer) (backup.Range, error) {
	path, err := ui.Site.FindInventory(&f.Target, "")
	if err != nil {
		return backup.Range{}, errors.New("no inventory names its backup destinations; pass one with --inventory")
	}
	inv, c, err := site.ReadCluster(path, t.Cluster)
	if err != nil {
		return backup.Range{}, err
	}
	if t.Origin != nil && !t.Origin.IsFor(operation.SubjectOf(inv, path, c)) {
		return backup.Range{}, fmt.Errorf("%s has another cluster with that name; pass the right inventory with --inventory", path)
	}
	in := ui.CatchSignals()
	defer in.Stop()
	ctx, cancel := context.WithTimeout(in.Ctx, segmentsPatience)
	defer cancel()
	pool := ui.Site.NewPool(c, inv.Hosts(c), ui.Site.NewScrubber())
	defer pool.Close()
	look := runs.ReadOnlyLook(&engine.Program{Cluster: c, Hosts: inv.Hosts(c)}, runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept})
	return findMostLagging(backup.ReadPlaces(ctx, look))
}

// findMostLagging returns the newest range of the destination that is furthest behind. A recorder need not use all
// destinations, so those without a recording, or with one that was ended on purpose, do not count.
func findMostLagging(places []backup.Contents) (last backup.Range, err error) {
	for _, p := range places {
		if p.Err != nil {
			return backup.Range{}, p.Err
		}
		if len(p.Ranges) == 0 {
			continue
		}
		newest := p.Ranges[len(p.Ranges)-1]
		lagsMore := last.Until.IsZero() || newest.Until.Before(last.Until)
		if lagsMore && !newest.Ended {
			last = newest
		}
	}
	if last.Until.IsZero() {
		return last, errors.New("no backup destination of the inventory has an ongoing recording; check the recorder's log with journalctl")
	}
	return last, nil
}

// describeRecorder returns the state of a recorder's service, and the age of its last segment.
func describeRecorder(r timers.Recorder, now time.Time) string {
	age := now.Sub(r.LastSegment).Round(time.Second)
	switch {
	case r.LastSegment.IsZero():
		return r.State + ", last segment unknown"
	case age < -time.Minute:
		return fmt.Sprintf("%s, last segment %s in the future", r.State, render.Span(-age))
	}
	return fmt.Sprintf("%s, last segment %s ago", r.State, render.Span(max(age, time.Second)))
}
