package render

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// VerdictRecord is the data of a record of type verdict.
type VerdictRecord struct {
	Level    string         `json:"level"` // fine, note, warning or critical
	Known    bool           `json:"known"` // whether the state of the cluster could be read
	Cluster  string         `json:"cluster_id,omitempty"`
	Version  string         `json:"version,omitempty"`
	Leader   string         `json:"leader_id,omitempty"`
	Quorum   *BudgetRecord  `json:"quorum,omitempty"`
	Members  []MemberRecord `json:"members"`
	Findings int            `json:"findings"`
	Leases   *int64         `json:"leases,omitempty"`   // left out if etcd has not listed them
	LeftOut  string         `json:"left_out,omitempty"` // the comparisons of data that were not made
}

// MemberRecord is one member in a VerdictRecord.
type MemberRecord struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Role    string `json:"role"` // leader, follower or learner
	Serves  bool   `json:"serves"`
	Why     string `json:"why,omitempty"` // it does not serve
	Version string `json:"version,omitempty"`
	Lag     uint64 `json:"lag"` // entries behind the leader

	// What a member does not say is left out.
	Size   int64      `json:"size,omitempty"`   // of the database file, in bytes
	InUse  int64      `json:"in_use,omitempty"` // the part of it that has data
	Quota  int64      `json:"quota,omitempty"`
	Fsync  float64    `json:"fsync_p99_seconds,omitempty"`
	Commit float64    `json:"commit_p99_seconds,omitempty"`
	Until  *time.Time `json:"certificate_until,omitempty"` // the first of its certificates and their authorities

	Memory   int64  `json:"memory,omitempty"` // resident, in bytes
	Watchers *int64 `json:"watchers,omitempty"`
}

// FindingRecord is the data of a record of type finding.
type FindingRecord struct {
	Code     string   `json:"code"`
	Level    string   `json:"level"` // note, warning or critical
	About    string   `json:"about"` // a member, a host, or "cluster"
	Cause    string   `json:"cause"`
	Cure     string   `json:"cure,omitempty"`
	Commands []string `json:"commands,omitempty"`
	Alert    string   `json:"alert,omitempty"` // of etcd's own rules for Prometheus

	Remedies []RemedyRecord `json:"remedies,omitempty"` // the one that loses least first
	Need     string         `json:"need,omitempty"`     // what only a person can do
	Hosts    []string       `json:"hosts,omitempty"`    // where
	Clues    []string       `json:"clues,omitempty"`    // for a cause that the program does not know
	Progress string         `json:"progress,omitempty"` // of members that will serve if they are left alone
}

// RemedyRecord is one remedy in a FindingRecord.
type RemedyRecord struct {
	Command       string   `json:"command"`
	Playbook      string   `json:"playbook"`
	Vars          []string `json:"vars,omitempty"` // each NAME=VALUE
	Cost          string   `json:"cost"`
	Manual        bool     `json:"manual,omitempty"`         // repair never chooses it
	Waits         bool     `json:"waits,omitempty"`          // a safety rule refuses it until another fault has ended
	LostRevisions int64    `json:"lost_revisions,omitempty"` // at most, of those that the hosts show
	NotCounted    []string `json:"not_counted,omitempty"`    // the writes that may be lost besides
}

func remedyRecord(r check.Remedy) RemedyRecord {
	return RemedyRecord{
		Command: r.Command, Playbook: r.Playbook, Vars: r.Vars, Cost: r.Cost, Manual: r.Manual, Waits: r.Waits,
		LostRevisions: r.LostRevisions, NotCounted: r.NotCounted,
	}
}

func findingRecord(f check.Finding) FindingRecord {
	return FindingRecord{
		Code: f.Code, Level: f.Level.String(), About: f.About, Cause: f.Cause, Cure: f.Cure, Commands: f.Commands, Alert: f.Alert,
		Need: string(f.Need), Hosts: f.Hosts, Clues: f.Clues, Progress: f.Progress, Remedies: lists.Map(f.Remedies, remedyRecord),
	}
}

// CheckRecords returns the report as records: the verdict, each finding, and the figures of --slow.
func CheckRecords(r check.Report) []Record {
	v := VerdictRecord{
		Level: r.Level.String(), Known: r.Cluster.Known, Cluster: r.Cluster.ID, Version: r.Cluster.Version, Leader: r.Cluster.Leader,
		Members: []MemberRecord{}, Findings: len(r.Findings), LeftOut: r.LeftOut,
	}
	if r.Cluster.Known {
		v.Quorum = budgetRecord(new(r.Cluster.Budget()))
	}
	if r.Leases.IsExact {
		v.Leases = &r.Leases.Count
	}
	for _, m := range r.Cluster.Members {
		f := factsOf(r, m.ID)
		one := MemberRecord{
			ID: m.ID, Name: m.Name, Role: memberRole(r.Cluster, m), Serves: m.Health == world.Healthy, Why: m.Why, Version: m.Version, Lag: m.Lag,
			Size: f.Size, InUse: f.InUse, Quota: f.Quota, Fsync: f.Fsync.P99.Seconds(), Commit: f.Commit.P99.Seconds(), Memory: f.Memory,
		}
		if f.WatchersKnown {
			one.Watchers = &f.Watchers
		}
		if end := firstExpiry(f); !end.IsZero() {
			one.Until = &end
		}
		v.Members = append(v.Members, one)
	}
	records := []Record{{Level: recordLevel(r.Level), Message: r.Verdict, Type: "verdict", Seconds: r.Took.Seconds(), Data: v}}
	for _, f := range r.Findings {
		records = append(records, Record{Level: recordLevel(f.Level), Message: findingText(f), Type: "finding", Data: findingRecord(f)})
	}
	if r.Speed != nil {
		records = append(records, speedRecord(*r.Speed))
	}
	return records
}

func recordLevel(l check.Level) string {
	switch l {
	case check.Critical:
		return "error"
	case check.Warning:
		return "warn"
	}
	return "info"
}
