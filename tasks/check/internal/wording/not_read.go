package wording

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// subjects has a format for the name of the host or the backup destination.
var subjects = map[facts.Subject]string{
	facts.WholeHost:     "host %s",
	facts.HostProbes:    "the settings and disks of %s",
	facts.MemberData:    "the WAL and database of %s",
	facts.MemberHistory: "the comparison of %s with the cluster's history",
	facts.LeaderWAL:     "the WAL of the leader %s",
	facts.OtherWALs:     "other data directories on %s",
	facts.SalvagedData:  "the salvage of %s",
	facts.V2Keys:        "the v2 keys of %s",
	facts.StoredBackups: "the backups and recordings in destination %q",
	facts.BackupHistory: "the comparison of %s with its backups",
}

// NameReading returns what was not read, such as "the WAL and database of etcd-1".
func NameReading(n facts.NotRead) string {
	return fmt.Sprintf(subjects[n.Subject], cmp.Or(n.Of, "the cluster"))
}

func whyNotRead(n facts.NotRead) string {
	if n.HasTimedOut() {
		return "timed out"
	}
	return strings.TrimSuffix(prose.OneLine(n.Why), ".")
}

// describeNotRead returns a sentence that follows another one; "" if everything was read.
func describeNotRead(all []facts.NotRead) string {
	var reasons groups
	for _, n := range all {
		reasons.add(whyNotRead(n), NameReading(n))
	}
	return when(len(all) > 0, " Not read: "+strings.Join(reasons.format("%s (%s)", prose.List), "; ")+".")
}

// describeUnprovedCost returns the cost of a remedy that would lose nothing if its host's data had been read; else "".
func describeUnprovedCost(r diagnose.Remedy) string {
	claimsNoLoss := slices.Contains([]diagnose.Cost{diagnose.SetsCopyAside, diagnose.RemovesMember, diagnose.RemovesUntilJoin}, r.Cost)
	if !claimsNoLoss || len(r.ListHiddenData()) == 0 {
		return ""
	}
	return "The cluster keeps its data, but it is not known whether " + r.Host + " has writes that the cluster lacks." +
		when(r.Cost == diagnose.SetsCopyAside, " The host's old data is set aside.") +
		when(r.Cost == diagnose.RemovesUntilJoin, " The host joins again in a later step.")
}

// adviseReadingFirst is the cure of a cluster for which no data was found, although not everything was read.
func (w Writer) adviseReadingFirst(f *diagnose.Finding) string {
	first := "Fix the cause, and check again."
	if slices.ContainsFunc(f.NotRead, facts.NotRead.HasTimedOut) {
		first = w.adviseMoreTime()
	}
	return "No usable data was found so far, but what was not read may have some. " + first +
		" If that does not help, restore a snapshot from elsewhere" + when(f.Cure.Kind == diagnose.BootstrapOrRestore, ", or bootstrap the cluster if it is new") +
		". A plan changes nothing yet."
}

func (w Writer) adviseMoreTime() string {
	repair := "`" + w.Command("repair") + "`"
	if w.IsRepetition {
		return "The reading did not finish with more time either. Check the load, the disks and the network, then run " + repair + " again."
	}
	return "Run " + repair + ", which repeats the reading with more time."
}
