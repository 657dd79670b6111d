package facts

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// NotRead is a reading that has no result. A reading that bears on data has three outcomes: a value, certainly nothing,
// or a NotRead. So a zero fact means "nothing" only if there is no NotRead for its subject.
type NotRead struct {
	Subject Subject
	Of      string // the name of the host or of the backup destination; "" for the live cluster
	Cause   UnreadCause
	Why     string // the error
}

// Subject is what a reading is about.
type Subject string

const (
	WholeHost     Subject = "host"           // all of Host
	HostProbes    Subject = "probes"         // the binary, the settings and the disks
	MemberData    Subject = "data"           // Host.Data
	MemberHistory Subject = "history"        // Host.Lineage, Host.Forked and Host.WALEntries
	LeaderWAL     Subject = "leader-wal"     // Host.WALLacksWrites
	OtherWALs     Subject = "other-wals"     // Host.OtherWALs and Host.UnusedData
	SalvagedData  Subject = "salvage"        // Host.Salvage
	V2Keys        Subject = "v2-keys"        // Host.V2, or Facts.LiveV2Keys
	StoredBackups Subject = "backups"        // the backups and recordings of a Destination
	BackupHistory Subject = "backup-history" // whether the live cluster continues Facts.Sources
)

// HasTimedOut reports whether the reading may succeed with more time.
func (n NotRead) HasTimedOut() bool { return n.Cause == TimedOut }

// HidesDataOf reports whether the host may have writes that only this reading would have shown.
func (n NotRead) HidesDataOf(host string) bool {
	return n.Of == host && slices.Contains([]Subject{MemberData, MemberHistory, SalvagedData}, n.Subject)
}

// FindNotRead returns nil unless the reading of this subject was needed on the host, and has no result.
func (h *Host) FindNotRead(s Subject) *NotRead {
	return lists.Find(h.NotRead, func(n NotRead) bool { return n.Subject == s })
}

// HasTimedOut reports whether the reading of this subject has run out of time on the host.
func (h *Host) HasTimedOut(s Subject) bool {
	n := h.FindNotRead(s)
	return n != nil && n.HasTimedOut()
}

// IsCutShort reports whether some probes have got no answer, so that a probe that has found nothing proves nothing.
func (h *Host) IsCutShort() bool { return h.FindNotRead(HostProbes) != nil }

// IsAdvancing reports whether a reading was still making progress when its time ran out.
func (f *Facts) IsAdvancing(n NotRead) bool {
	switch n.Subject {
	case MemberData, LeaderWAL, SalvagedData, V2Keys:
		return f.Host(n.Of).ReadingAdvances
	case MemberHistory: // which also reads the WALs of the serving members
		return slices.ContainsFunc(f.Hosts, func(h *Host) bool { return h.ReadingAdvances })
	}
	return false
}

// ListNotRead returns all readings without a result: those of the hosts, of the backup destinations, and of the cluster.
func (f *Facts) ListNotRead() (all []NotRead) {
	bySubject := func(a, b NotRead) int { return cmp.Compare(a.Subject, b.Subject) }
	for _, h := range f.Hosts {
		if h.Why != "" {
			all = append(all, NotRead{Subject: WholeHost, Of: h.Name, Cause: h.Unread, Why: h.Why})
			continue
		}
		all = append(all, slices.SortedFunc(slices.Values(h.NotRead), bySubject)...)
	}
	for _, d := range f.Backups {
		if d.NotRead != nil {
			all = append(all, *d.NotRead)
		}
	}
	return append(all, f.NotRead...)
}
