package check

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
	"github.com/etcdplay/etcdplay/tasks/internal/host/datatrial"
)

// Report is the state of a cluster.
type Report struct {
	Level     Level  // of the worst finding
	Verdict   string // one line: "etcd is healthy: 3 of 3 members serve, 1 may fail."
	LeftOut   string // one line about the comparisons of data that were not made; "" if there are none
	Findings  []Finding
	Cluster   world.Cluster
	Members   []MemberFacts          // in the order of Cluster.Members
	Hosts     []*HostFacts           // in the order of Options.Hosts
	Unapplied map[string][]Unapplied // by host; it lacks the hosts whose settings are not known
	Speed     *Speed                 // nil without Options.SampleTime, or if the members are not known
	Leases    examine.Leases
	At        time.Time
	Took      time.Duration
	// TimedOut is the readings that have run out of time, and on which the repair of a fault depends. A check with a higher
	// Options.Repetition gives them more time.
	TimedOut []SlowReading

	needsComparison bool
	mayCompareKeys  bool
	maySalvage      bool
}

// SlowReading is a reading that has run out of time.
type SlowReading struct {
	What     string // such as "the WAL and database of etcd-1"
	Advances bool   // it was still making progress; only a repetition measures that
}

// NeedsComparison reports whether the next step of a repair, or its end, depends on a comparison that Options.IsUrgent has left out.
func (r Report) NeedsComparison() bool { return r.needsComparison }

// HasUnfinishedTrial reports whether a check with Options.TrialTime may know more about the data of the members.
func (r Report) HasUnfinishedTrial() bool {
	isUnfinished := func(h *HostFacts) bool { return h.Trial.Outcome == datatrial.Unfinished }
	return r.maySalvage || r.mayCompareKeys || slices.ContainsFunc(r.Hosts, isUnfinished)
}

// TrialTime returns an Options.TrialTime in which a slow disk reads, copies and opens the largest database that was seen.
func (r Report) TrialTime() time.Duration {
	bytes := capacity.LargestDatabase(r.Cluster.Members)
	for _, h := range r.Hosts {
		if h.Data != nil {
			bytes = max(bytes, h.Data.Size)
		}
	}
	return 10*time.Minute + progress.AtSlowRate(3*bytes)
}

// Finding is one thing that an operator should know, with one cause. Members that have
// the same problem for different causes have a finding each.
type Finding struct {
	Code  string // stable, such as "member-down"; see Codes
	Level Level
	About string // a member, a host, or "cluster"
	Cause string // one sentence, with figures
	Cure  string // what to do, in one sentence; never empty for a Warning or worse
	// Clues are sentences for a person who has to find a cause that the program does not know.
	Clues []string
	// Commands is what to type for that, complete and in this order. It may be empty.
	Commands []string
	Alert    string // the alert of etcd's own rules for Prometheus that this explains; "" if none

	// Remedies are the runs that may end it, the one that loses least first. A later one helps where
	// an earlier one has not.
	Remedies []Remedy
	Need     Need     // what a person has to do first; "" if nothing
	Hosts    []string // where
	Passing  bool     // it may end by itself within seconds, as after a restart
	// Progress says how far the members are that will serve if they are left alone; "" if there are none. Cause ends with it.
	Progress string

	// Reasons are sentences that say why remedies were chosen, and why others were not.
	Reasons []string
}

// IsFault reports whether the cluster has to be repaired because of the finding. Other findings are
// about upkeep, such as an old release, or only say what is known.
func (f Finding) IsFault() bool {
	return diagnose.IsFault(f.Level, f.Code, f.Need, slices.ContainsFunc(f.Remedies, func(r Remedy) bool { return !r.Manual }))
}

// Level is how bad a finding is.
type Level = diagnose.Level

const (
	Fine     = diagnose.Fine     // only of a report: nothing was found
	Note     = diagnose.Note     // worth knowing, nothing is wrong
	Warning  = diagnose.Warning  // will become a failure, or makes one worse
	Critical = diagnose.Critical // the cluster does not serve, is about to stop, or loses data
)

// Remedy is one run that may end a finding.
type Remedy struct {
	Verb     string   // "run", or for an open run "resume" or "abort"
	Playbook string   // a shipped one; for an open run, the one that it runs
	Vars     []string // each NAME=VALUE
	RunID    string   // of the open run; else ""
	Command  string   // all of that, as it is typed
	Cost     string   // what it stops or loses, in one sentence
	// Manual is set if only a person can know that this is right, such as that a machine is lost.
	Manual bool
	// Waits is set if a safety rule refuses it until another fault has ended.
	Waits bool
	// LostRevisions is how many it loses at most, of those that the hosts show; 0 also if that cannot be counted.
	LostRevisions int64
	// NotCounted has the writes that it may lose besides, as noun phrases.
	NotCounted []string
	// Rejoins is the hosts whose members it removes only so that they can join again; see Options.
	Rejoins []string
	// TakesOver is the ID of the unfinished run of another machine that it takes over; "" if there is none.
	TakesOver string
}

// Need is what only a person can do.
type Need = diagnose.Need

const (
	NeedHost        = diagnose.NeedHost        // switch it on, correct its login, or declare it lost
	NeedDisk        = diagnose.NeedDisk        // free it, or make it writable
	NeedCertificate = diagnose.NeedCertificate // issue one
	NeedNetwork     = diagnose.NeedNetwork     // let members reach each other, or free their ports
	NeedProgram     = diagnose.NeedProgram     // install the right etcd
	NeedSettings    = diagnose.NeedSettings    // correct them
	NeedData        = diagnose.NeedData        // find a snapshot, or choose between two histories
	NeedLock        = diagnose.NeedLock        // end the process that holds the lock of the database
	NeedCPU         = diagnose.NeedCPU         // raise the quota, or end other work
	NeedMemory      = diagnose.NeedMemory      // raise the limit, or free some
)
