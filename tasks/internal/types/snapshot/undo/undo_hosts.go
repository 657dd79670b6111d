package undo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// restoredHost is how far a restore, and the way back from it, have come on one host. undo_rule.go judges it.
type restoredHost struct {
	world.HostEvidence
	unread string // why the rest is not known although the host answers

	point     provenance.RestorePoint
	data, wal swappedDir        // wal is zero if it moves with the data
	marker    provenance.Marker // in the data directory
	owner     string            // the cluster ID in the data directory; "" if it is not readable
	member    string            // the member ID there
	oldMember string            // the ID of the old cluster's member in the data that was set aside; "" if there is none
	settings  []provenance.SettingsFile
	usage     *memberdata.Usage // of the new data, if that is in place
}

// swappedDir is a directory that a restore replaces, and which of its versions exist.
type swappedDir struct {
	path, run string
	undoneAs  string // where the way back keeps the new directory

	live     bool // at the path that etcd uses
	before   bool // the old directory, set aside
	restored bool // the new directory, not yet in place
	undone   bool // the new directory, set aside by the way back

	isNew bool // the live directory is the new one
}

func (d swappedDir) as(version string) string { return d.path + "." + version + "-" + d.run }

func readSwappedDir(ctx context.Context, l engine.Look, dir, run string) (swappedDir, error) {
	d := swappedDir{path: dir, run: run}
	d.undoneAs = d.as("undone")
	if l.RunID != run { // purge removes only what has the ID of the run that has set it aside
		d.undoneAs += "-by-" + l.RunID
	}
	parent, err := conn.Resolve(ctx, l.Host, path.Dir(dir))
	if err != nil {
		return d, err
	}
	entries, err := l.Host.ReadDir(ctx, parent)
	for _, e := range entries {
		switch p := path.Join(path.Dir(dir), path.Base(e.Path)); {
		case p == dir:
			d.live = true
		case p == d.as("before"):
			d.before = true
		case p == d.as("restored"):
			d.restored = true
		case strings.HasPrefix(p, d.as("undone")):
			d.undone, d.undoneAs = true, p
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	return d, err
}

// isSwapped reports whether the path has something else than before the restore.
func (d swappedDir) isSwapped() bool { return d.isNew || d.before }

// renames returns the renames that are missing on the way back.
func (d swappedDir) renames() (all [][2]string) {
	switch {
	case d.isNew:
		all = append(all, [2]string{d.path, d.undoneAs})
	case d.restored:
		all = append(all, [2]string{d.as("restored"), d.undoneAs})
	}
	if d.before {
		all = append(all, [2]string{d.as("before"), d.path})
	}
	return all
}

// kept returns where the way back keeps the new directory; nil if there is none.
func (d swappedDir) kept() *string {
	if d.isNew || d.restored || d.undone {
		return new(d.undoneAs)
	}
	return nil
}

// renames moves the WAL first, so a host whose data is back is complete.
func (h restoredHost) renames() [][2]string { return slices.Concat(h.wal.renames(), h.data.renames()) }

// readRestoredHosts reads the hosts of all members in parallel. It returns an error only if a plan has changed one.
func readRestoredHosts(ctx context.Context, l engine.Look, run string, lost []string) (restoredHosts, error) {
	// The units come first. If they are stopped and masked, the data that is read next is final.
	units, _, err := oldhosts.InspectHosts(ctx, l, lost, false)
	if err != nil {
		return nil, err
	}
	hosts := make(restoredHosts, len(units))
	errs := make([]error, len(units))
	var reading sync.WaitGroup
	for i, unit := range units {
		hosts[i].HostEvidence = unit
		if unit.Looked {
			reading.Go(func() { errs[i] = hosts[i].readAll(ctx, l, run) })
		}
	}
	reading.Wait()
	for i, err := range errs {
		if errors.Is(err, engine.ErrImagined) {
			return nil, err
		}
		if err != nil {
			hosts[i].unread = prose.OneLine(err.Error())
		}
	}
	return hosts, nil
}

func (h *restoredHost) readAll(ctx context.Context, l engine.Look, run string) (err error) {
	l.Cluster = l.Cluster.On(h.Host)
	if l.Host, err = l.At(ctx, h.Host); err != nil {
		return err
	}
	if err := h.readFiles(ctx, l, run); err != nil {
		return err
	}
	if !h.data.isNew {
		return nil
	}
	tool, err := onhost.Find(ctx, l.Host)
	if err != nil {
		return err
	}
	q := memberdata.Request{DataDir: l.Cluster.DataDir, WALDir: h.point.WALDir}
	if h.wal.undone {
		q.WALDir = h.wal.undoneAs
	}
	h.usage = new(memberdata.Usage)
	return tool.Ask(ctx, l.Host, "data-dir-usage", q, h.usage)
}

// readFiles reads the restore point, the settings and the directories on the host of l.
func (h *restoredHost) readFiles(ctx context.Context, l engine.Look, run string) (err error) {
	dir := l.Cluster.DataDir
	if h.marker, _, err = provenance.ReadMarker(ctx, l.Host, dir); err != nil {
		return err
	}
	h.point, err = provenance.ReadPoint(ctx, l.Host, dir, run)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s does not exist: that run has not stopped a serving member there, or was purged, or the data was moved since", provenance.PointPath(dir, run))
	}
	if err != nil {
		return err
	}
	if h.data, err = readSwappedDir(ctx, l, h.point.Data, run); err != nil {
		return err
	}
	if h.point.HasSeparateWAL() {
		if h.wal, err = readSwappedDir(ctx, l, h.point.WALDir, run); err != nil {
			return err
		}
	}
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, l.Cluster.Dropin)
	if err != nil {
		return err
	}
	owner, err := inspect.OwnerOfData(ctx, l.Host, dir, c.Start())
	needsOwner := !h.data.before && !h.data.undone && !h.data.restored // else the names tell, also of damaged data
	if err != nil && needsOwner {
		return err
	}
	h.owner, h.member = owner.Cluster, owner.Member
	if h.oldMember, err = h.readOldMember(ctx, l); err != nil {
		return err
	}
	h.data.isNew = h.hasNewData()
	h.wal.isNew = h.hasNewWAL()
	h.settings, err = rereadSettingsFiles(ctx, l, c, h.point)
	return err
}

// isRestored reports whether the data directory was created from the snapshot. That of a member that has joined was not.
func (h restoredHost) isRestored() bool { return h.marker.Run != "" && h.marker.Run == h.data.run }

func (h restoredHost) hasNewData() bool {
	switch {
	case !h.data.live:
		return false
	case h.data.before, h.isRestored():
		return true
	case h.data.undone, h.data.restored:
		return false
	case !h.point.HadData && h.wal.undone: // the way back was interrupted between the two
		return true
	}
	return h.owner != "" && h.owner != h.point.DataCluster && h.owner != h.point.ClusterID
}

func (h restoredHost) hasNewWAL() bool {
	switch {
	case !h.wal.live:
		return false
	case h.wal.before:
		return true
	case h.wal.undone, h.wal.restored:
		return false
	}
	return h.data.isNew || h.data.restored // the restore swaps the WAL first
}
