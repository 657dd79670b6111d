// Package sources is the one account of where a cluster's data is, as plain data: which history each source belongs
// to, how far it reaches, and what it lacks. Whoever chooses a source asks a List, and whoever counts a loss asks a
// Replacement. The package must not know how sources are found or read. Begin reading at Compare, then List.Pick,
// List.Choose and Replacement.CountLoss.
package sources

import (
	"cmp"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Kind says where a source has its data.
type Kind string

const (
	Members   Kind = "members" // the live cluster, or the databases that are left of it
	Backup    Kind = "backup"
	Recording Kind = "recording" // the end of a range of a continuous backup
	File      Kind = "file"
	Salvage   Kind = "salvage" // what the damaged data of a member still has, if that is complete
)

// Source is one state of a cluster's data, from which a new cluster can be made.
type Source struct {
	Kind  Kind
	Name  string // of the backup, or of the last base of a recording
	Title string // for a sentence, such as: the backup of 2026-12-24 02:15:00

	ClusterID string // "" if it is not known
	MemberID  string // of the member that a backup is from
	// Begin and End are the first and the last moment that it has. They are equal unless it is a recording.
	Begin, End time.Time
	Revision   int64

	// What Compare can use besides. Each is zero if it is not known.
	KeysHash string `json:",omitempty"` // of the keys and values at Revision
	Applied  uint64 `json:",omitempty"` // the last raft index that the source includes
	WAL      *WAL   `json:",omitempty"`
	// KeepsWAL says that a recovery would apply the rest of the WAL to this database.
	KeepsWAL bool `json:",omitempty"`
	// Uncommitted is how many of a salvage's last revisions may never have been committed. It counts only without a WAL.
	Uncommitted int64 `json:",omitempty"`
	// Files is how far the files of a salvaged member reach. A salvage that has met damage ends earlier.
	Files Progress `json:",omitzero"`

	Playbook string
	Vars     []string // that choose exactly this source, each NAME=VALUE
	Latest   string   // a simpler variable, such as at=latest, for a cluster ID without breaks; "" if there is none

	Version        string // of etcd's storage; "" before 3.6
	HasAlarm       bool
	LacksV2Keys    int  // that the cluster had then; also zero if they were not counted
	LacksRevisions bool // a damaged database has lost them, and probably older keys too
	IsOfOddMember  bool `json:",omitempty"` // its member's data has differed from that of other members

	// What the record of a backup has; else zero.
	Witness world.Witness `json:",omitzero"`
	Skips   []world.Skip  `json:",omitempty"`
}

// MayBeOf reports whether nothing shows that the source is of another cluster than the one with this ID, which may be "".
func (s Source) MayBeOf(id string) bool { return id == "" || s.ClusterID == "" || s.ClusterID == id }

// List is all sources of one cluster name, and what is known of their histories.
type List struct {
	Sources []Source `json:",omitempty"`
	Breaks  []Break  `json:",omitempty"` // oldest first
}

// Filter returns the list with only the sources that fit.
func (l List) Filter(fits func(Source) bool) List {
	l.Sources = lists.Filter(l.Sources, fits)
	return l
}

// Within returns the list with only the sources of one history.
func (l List) Within(h History) List {
	return l.Filter(func(s Source) bool { return l.HistoryOf(s) == h })
}

// Choose returns the source with which the cluster with this ID loses least; nil if there is none. After a loss that
// nobody has accepted, that is the end of the lost history. If the ID has no sound source, it is one of another ID.
func (l List) Choose(id string) *Source {
	own := l.preferSound().Filter(func(s Source) bool { return s.MayBeOf(id) })
	end := cmp.Or(own.FindEnd(), l.FindEnd())
	if end == nil {
		return nil
	}
	return cmp.Or(l.FindLost(end.ClusterID), end)
}

// FindEnd returns the newest backup, or the source that continues it furthest; nil if there is none. It does not simply
// take the highest revision, because a stored backup need not show where a history has ended. At equal
// reach it prefers the backup, and then the order of the list. A source that lacks revisions is the last resort.
func (l List) FindEnd() *Source {
	if len(l.Sources) == 0 {
		return nil
	}
	l = l.preferSound()
	newest := l.Sources[0]
	if backups := lists.Filter(l.Sources, func(s Source) bool { return s.Kind == Backup }); len(backups) > 0 {
		newest = slices.MaxFunc(backups, func(a, b Source) int { return a.End.Compare(b.End) })
	}
	end := newest
	for _, s := range l.Within(l.HistoryOf(newest)).Sources {
		if !s.End.Before(newest.End) && continues(s, end) {
			end = s
		}
	}
	return &end
}

// continues reports whether a source contains another source of its history, apart from revisions that both have lost.
func continues(s, other Source) bool {
	s.LacksRevisions, other.LacksRevisions = false, false
	return Compare(s, other, Evidence{}).Relation == Contains
}

func (s Source) isSound() bool { return !s.LacksRevisions && !s.IsOfOddMember }

func (l List) preferSound() List {
	sound := l.Filter(Source.isSound)
	if len(sound.Sources) == 0 {
		return l
	}
	return sound
}

// Gain is what a restore would keep with another source than the chosen one.
type Gain struct {
	Source
	Revisions int64 // zero if they cannot be counted
	IsLost    bool  // the cluster has lost these writes
}

// FindGain returns the best source for the cluster with this ID, if it has writes that the chosen one lacks; else nil.
func (l List) FindGain(id string, chosen Source) *Gain {
	best := l.Choose(id)
	if best == nil {
		return nil
	}
	mayBeSameHistory := chosen.Kind == File && chosen.ClusterID == best.ClusterID // a file does not say when it was written
	switch {
	case mayBeSameHistory, l.HistoryOf(chosen) == l.HistoryOf(*best):
		more := best.Revision - chosen.Revision
		if more >= world.LargeStep { // a recovery, or the undo of a restore, has raised the revision in between
			return &Gain{Source: *best}
		}
		if more > 0 {
			return &Gain{Source: *best, Revisions: more}
		}
	case l.FindLost(id) != nil:
		return &Gain{Source: *best, IsLost: true}
	case chosen.Kind != Members && chosen.Kind != File && best.End.After(chosen.End):
		return &Gain{Source: *best}
	}
	return nil
}

// Spell returns the variables with which the source's playbook restores it. It says latest only if that is unambiguous.
func (l List) Spell(s Source) []string {
	vars := slices.Clone(s.Vars)
	hasDamaged := slices.ContainsFunc(l.Sources, func(s Source) bool { return !s.isSound() })
	if s.Latest != "" && len(l.ListBreaks(s.ClusterID)) == 0 && !hasDamaged {
		vars = []string{s.Latest}
	}
	return vars
}
