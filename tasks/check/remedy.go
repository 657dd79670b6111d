package check

import (
	"slices"
	"strings"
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
	// Rejoins is the hosts whose members it removes only so that they can join again; see Options.
	Rejoins []string

	condition     string // what only a person can know, as Cost begins with it; "" if there is none
	setsDataAside bool   // a host gets a new member, and its old data is kept
}

// Need is what only a person can do.
type Need string

const (
	NeedHost        Need = "host"        // switch it on, correct its login, or declare it lost
	NeedDisk        Need = "disk"        // free it, or make it writable
	NeedCertificate Need = "certificate" // issue one
	NeedNetwork     Need = "network"     // let members reach each other, or free their ports
	NeedProgram     Need = "program"     // install the right etcd
	NeedSettings    Need = "settings"    // correct them
	NeedData        Need = "data"        // find a snapshot, or choose between two histories
)

// Costs that several remedies have.
const (
	costsNothing = "Nothing is lost."
	costsACopy   = "Nothing is lost, and the host's old data is set aside."
)

// final are the playbooks that give up a member or the cluster.
var final = []string{"replace-member", "remove-member", "join-member", "recover-quorum-v3", "restore-v3"}

// newRemedy returns a run of a shipped playbook. Each of vars is NAME=VALUE. What cannot be undone is Manual, unless
// offerSteps has the proof.
func (j *judge) newRemedy(cost, playbook string, vars ...string) Remedy {
	words := []string{"run", playbook}
	for _, v := range vars {
		words = append(words, "--var", v)
	}
	return Remedy{Verb: "run", Playbook: playbook, Vars: vars, Command: j.Command(words...), Cost: cost, Manual: slices.Contains(final, playbook)}
}

// newMemberRemedy is newRemedy for a playbook that gives a host a new member.
func (j *judge) newMemberRemedy(playbook string, vars ...string) Remedy {
	r := j.newRemedy(costsACopy, playbook, vars...)
	r.setsDataAside = true
	return r
}

// withCondition returns the remedy with a sentence before its cost that says what only a person can know.
func (r Remedy) withCondition(condition string) Remedy {
	r.condition, r.Cost = condition, condition+". "+r.Cost
	return r
}

// withConditionalCost returns the remedy with another cost, which follows the condition after a colon.
func (r Remedy) withConditionalCost(condition, cost string) Remedy {
	r.condition, r.Cost = condition, condition+": "+cost
	return r
}

// leaveToPerson returns the remedy as one that is shown, and never chosen by the program.
func (r Remedy) leaveToPerson() Remedy {
	r.Manual = true
	return r
}

// offer adds remedies to the finding, the one that loses least first.
func (f *Finding) offer(remedies ...Remedy) *Finding {
	f.Remedies = append(f.Remedies, remedies...)
	return f
}

// require says that a person has to do something on these hosts, unless a remedy helps.
func (f *Finding) require(need Need, hosts ...string) *Finding {
	f.Need, f.Hosts = need, hosts
	return f
}

// requireSuspected adds the need that the last end of etcd on a host points to, unless the finding has another.
func (f *Finding) requireSuspected(h *HostFacts) {
	if need := h.suspectNeed(); need != "" && (f.Need == "" || f.Need == need) {
		f.require(need, append(f.Hosts, h.Host)...)
	}
}

// passes says that the finding may end by itself within seconds.
func (f *Finding) passes() *Finding {
	f.Passing = true
	return f
}

// IsFault reports whether the cluster has to be repaired because of the finding. Other findings are
// about upkeep, such as an old release, or only say what is known.
func (f Finding) IsFault() bool {
	return f.Level > Note && (f.Need != "" || codes[indexOfCode(f.Code)].isFault() ||
		slices.ContainsFunc(f.Remedies, func(r Remedy) bool { return !r.Manual }))
}

// completeCommands gives a finding without commands that of its first remedy.
func (j *judge) completeCommands(f *Finding) {
	if len(f.Commands) > 0 || len(f.Remedies) == 0 || f.Need != "" && f.Remedies[0].Manual {
		return
	}
	f.Commands = j.afterInit(f.Remedies[0].Command)
}

// listHosts is the value of a variable that is a list of hosts.
func listHosts(hosts []string) string { return strings.Join(hosts, ",") }
