package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Verification is the result of reading all backups and segments of a cluster in one place.
type Verification struct {
	// Contents has only the backups and ranges that are proved intact. Its Err is the first reason why the place, or one
	// of its files, could not be read.
	Contents
	Listed   time.Time // zero if the place could not be listed
	Segments int       // how many are intact
	Bytes    int64     // of the intact files
	Faults   []Fault   // none if everything was read and is intact
}

// Fault is something that Verify has found.
type Fault struct {
	Kind string `json:"kind"`           // damaged, missing or unreadable
	Name string `json:"name,omitempty"` // of the backup or the segment, if it concerns one
	Text string `json:"text"`           // a sentence without its full stop
}

const (
	faultDamaged    = "damaged"
	faultMissing    = "missing"
	faultUnreadable = "unreadable"
)

// IsDamaged reports whether something is known to be damaged or missing, and not only unreadable.
func (v Verification) IsDamaged() bool {
	return slices.ContainsFunc(v.Faults, func(f Fault) bool { return f.Kind != faultUnreadable })
}

// filesAtOnce is how many files of a place Verify reads at a time. Most are small, so round trips decide.
const filesAtOnce = 8

// Verify reads all backups and segments of the task's cluster, and judges each place by itself. It needs no private key.
func Verify(ctx context.Context, l engine.Look) []Verification {
	return lists.MapParallel(l.Cluster.Backups, func(p engine.BackupPlace) Verification {
		v := Verification{Cluster: l.Cluster.Name, ClusterID: l.Cluster.ID, Place: p}
		found, err := NewFileChecker(p, filesAtOnce).Check(ctx, l, FileScope{HasSegment: func(segment.Name) bool { return true }})
		if errors.Is(err, context.DeadlineExceeded) {
			err = engine.Tag(fmt.Errorf("backup destination %q did not answer in time", p.Name), conn.ErrUnreachable)
		}
		if err != nil {
			v.Err = err
			v.Faults = []Fault{{Kind: faultUnreadable, Text: OneLine(err)}}
			return v
		}
		v.Listed = found.listed
		for _, f := range found.Files {
			v.addFile(f)
		}
		named := found.listNamedRanges()
		v.addRanges(found, named)
		v.addHoles(found, named)
		v.addLostChains(found, named)
		v.addMissingBackup(named)
		return v
	})
}

func (v *Verification) addFile(f checkedFile) {
	noun, name := "segment", f.segment.String()
	if f.backup != nil {
		noun, name = "backup", f.backup.Name
	}
	switch {
	case f.Damage != nil:
		v.Faults = append(v.Faults, Fault{faultDamaged, name, f.Damage.Error()})
	case f.Unread != nil:
		v.Err = cmp.Or(v.Err, f.Unread)
		v.Faults = append(v.Faults, Fault{faultUnreadable, name, fmt.Sprintf("%s %s could not be read: %s", noun, name, OneLine(f.Unread))})
	case f.backup != nil:
		v.Backups = append(v.Backups, *f.backup)
		v.Bytes += f.Size
	default:
		v.Segments++
		v.Bytes += f.Size
	}
}

// listNamedRanges returns the ranges that there would be if every file were intact.
func (c checkedPlace) listNamedRanges() []segment.Range {
	var names []segment.Name
	var bases []segment.Base
	for _, f := range c.Files {
		if f.backup != nil {
			bases = append(bases, f.backup.AsBase())
		} else {
			names = append(names, f.segment)
		}
	}
	return segment.ListRanges(names, bases)
}

// addRanges adds the ranges of the intact parts. As in a restore, the names decide which backups belong to a chain.
func (v *Verification) addRanges(found checkedPlace, named []segment.Range) {
	var parts []segment.Name
	for _, f := range found.Files {
		if f.Intact != nil {
			parts = append(parts, *f.Intact)
		}
	}
	intact := segment.ListRanges(parts, nil)
	var afterDamage []int // indexes of intact
	for i, r := range intact {
		around := lists.Find(named, func(n segment.Range) bool { return n.Chain == r.Chain && n.After <= r.After && r.After <= n.Last })
		if around == nil {
			continue
		}
		intact[i].Bases = lists.Filter(around.Bases, func(base segment.Base) bool {
			isIntact := slices.ContainsFunc(v.Backups, func(b Backup) bool { return b.Name == base.Name })
			return isIntact && r.After <= base.Revision && base.Revision <= r.Last
		})
		if r.After > around.After {
			afterDamage = append(afterDamage, i)
		}
	}
	v.Ranges = NewRanges(v.Place, intact, found.others)
	for _, i := range afterDamage {
		v.Ranges[i].Cause = "a segment is damaged or could not be read"
	}
}

// addMissingBackup adds that there is no backup, or none for the newest segments, unless another fault may be the reason.
func (v *Verification) addMissingBackup(named []segment.Range) {
	switch {
	case len(v.Faults) > 0:
	case len(v.Backups) == 0:
		v.Faults = []Fault{{Kind: faultMissing, Text: "there is no backup of cluster " + v.Cluster}}
	case len(named) > 0:
		newest := named[len(named)-1]
		isOvertaken := slices.ContainsFunc(v.Backups, func(b Backup) bool {
			return b.ClusterID == newest.ClusterID && b.Revision >= newest.Last && b.Taken.After(newest.From)
		})
		if len(newest.Bases) == 0 && !isOvertaken {
			v.Faults = []Fault{{Kind: faultMissing, Text: fmt.Sprintf("the newest segments, up to revision %d, have no backup to begin with", newest.Last)}}
		}
	}
}
