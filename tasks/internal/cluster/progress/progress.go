// Package progress knows the work that an etcd does before it serves: how to word it, and whether it advances from one
// sample to the next. It must not know how members and hosts are read, or how long anybody waits.
package progress

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
)

// Report is work after which a member will serve.
type Report struct {
	Work      Work
	Done      int64   // bytes or entries; 0 if that is not known
	Left      int64   // the same
	PerSecond float64 // by which Left shrinks; 0 if that is not known, and negative if it grows
}

// Work is a kind of Report.
type Work int

const (
	ReceivesSnapshot Work = iota
	Defragments
	AppliesEntries
	LoadsData
	// ReceivesEntries fills the database from the leader's raft log. A leader sends no snapshot while it has all entries.
	ReceivesEntries
)

const (
	// LeastLoaded is how much the memory of an etcd grows within seconds while it reads its data. One that waits grows less.
	LeastLoaded = 8 << 20
	// LeastBacklog is how many entries a member has to be behind. A busy member always lacks a few.
	LeastBacklog = 100
)

// Describe returns the rest of a sentence that begins with the member's name.
func (r Report) Describe() string { return r.describeWork() + r.describeTimeLeft() }

func (r Report) describeWork() string {
	switch r.Work {
	case ReceivesSnapshot:
		return "is receiving a snapshot from the leader" + r.describeBytes()
	case ReceivesEntries:
		return "is filling its database from the leader's raft log" + r.describeBytes()
	case Defragments:
		return "is defragmenting its database, and has written " + size.Format(r.Done)
	case LoadsData:
		return fmt.Sprintf("is loading its data, and has %s in memory", size.Format(r.Done))
	case AppliesEntries:
		text := fmt.Sprintf("is catching up: it has just applied %d entries, and %d are left", r.Done, r.Left)
		if r.PerSecond <= 0 && r.Left > 0 {
			text += ", but new entries come faster"
		}
		return text
	}
	panic(fmt.Sprint("no wording for work ", r.Work))
}

func (r Report) describeBytes() string {
	if r.Done == 0 {
		return ""
	}
	text := ": " + describeShare(r.Done, r.Done+r.Left)
	if r.PerSecond > 0 {
		text += ", at " + size.Format(int64(r.PerSecond)) + "/s"
	}
	return text
}

func describeShare(done, total int64) string {
	if total <= done {
		return size.Format(done)
	}
	return size.Format(done) + " of " + size.Format(total)
}

func (r Report) describeTimeLeft() string {
	if r.PerSecond <= 0 || r.Left == 0 {
		return ""
	}
	return ", which will take about " + prose.Duration(time.Duration(float64(r.Left)/r.PerSecond+1)*time.Second) + " more"
}
