package drift

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// Refusal says why apply runs no job.
type Refusal struct {
	Code     int             // the exit code
	Text     string          // sentences, with the command that helps in backquotes
	Findings []check.Finding // that show the cause
}

// runCodes are the findings about a run that has not ended, whose changes would be taken for differences.
var runCodes = []string{"run-at-work", "run-open", "run-elsewhere", "change-left", "hooks-left"}

// faultCodes are the findings with which a job would do harm, or could not end. Others, such as a full quota or a
// version with a known bug, may be the very reason for the edit.
var faultCodes = []string{
	"unreachable", "several-clusters", "no-quorum", "no-leader", "credentials-refused", "wrong-unit",
	"data-went-back", "database-damaged", "data-differs", "log-incomplete", "alarm-corrupt", "alarm-nospace", "alarm-unknown",
	"force-new-cluster", "peers-apart", "member-down", "member-in-other-cluster", "member-not-started", "learner-left", "downgrade-enabled",
}

// refuseState returns nil if the cluster is the inventory's, all its members serve, and no run is unfinished.
func (f Facts) refuseState() *Refusal {
	ofRuns := lists.Filter(f.Report.Findings, isAboutUnfinishedRun)
	ofOther := f.findings("wrong-cluster")
	owner := lists.Find(f.Others, f.isLive)
	elsewhere := f.findings("stray-etcd", "not-in-inventory")
	faults := lists.Filter(f.findings(faultCodes...), func(found check.Finding) bool { return found.Level > check.Note })
	switch {
	case len(f.findings("run-at-work")) > 0:
		return &Refusal{runs.ExitLocked, "Another run is working on the cluster. Wait for its end, which " + advice.Inline("watch") + " shows.", f.findings("run-at-work")}
	case len(ofRuns) > 0:
		return &Refusal{runs.ExitRefused, "A run has not finished. Continue it or close it, as shown above, and then run " + advice.Inline("apply") + " again.", ofRuns}
	case len(f.Notes) > 0 && f.Notes[0].IsUnfinished(): // check does not report a run that has failed, and left the cluster healthy
		last := f.Notes[0]
		return &Refusal{Code: runs.ExitRefused, Text: fmt.Sprintf("Run %s (%s) has not finished. Continue it with %s, or close it with %s. Then run %s again.",
			last.RunID, last.Playbook, advice.Inline("resume", last.RunID), advice.Inline("abort", last.RunID), advice.Inline("apply"))}
	case len(ofOther) > 0:
		return &Refusal{runs.ExitRefused, "The cluster that answers does not have the inventory's id. After a restore, " + advice.Inline("init", "--update") + " writes the new ID.", ofOther}
	case owner != nil:
		return &Refusal{Code: runs.ExitRefused, Text: fmt.Sprintf("The members that answer belong to cluster %[1]s of the inventory, which has their ID or lists their hosts. "+
			"To hand a host over, first run %[2]s, so that its member leaves that cluster.", owner.Name, advice.Inline("apply", "--cluster", owner.Name))}
	case f.hasNoCluster() && len(elsewhere) > 0:
		return &Refusal{Code: runs.ExitRefused, Text: "No listed host has a member. " + elsewhere[0].Cause + // its remedy would stop that cluster
			" To move that cluster to the listed hosts, first write its ID into the inventory as id, which shows that it is the right cluster."}
	case f.hasNoCluster():
		return &Refusal{Code: runs.ExitRefused, Text: f.adviseNewCluster()}
	case !f.Report.Cluster.Known:
		return &Refusal{runs.ExitUnreachable, "The members cannot be compared with the inventory, because none answers. " + advice.Inline("repair") + " shows what helps.", faults}
	case len(faults) > 0:
		return &Refusal{runs.ExitRefused, "The cluster is not healthy. Run " + advice.Inline("repair") + " first, and then " + advice.Inline("apply") + " again." + f.adviseOnSilentLeavers(), faults}
	}
	return nil
}

// adviseOnSilentLeavers is for members that are down and no longer listed. Only a person can say that a machine is lost.
func (f Facts) adviseOnSilentLeavers() (text string) {
	for _, m := range f.Report.Cluster.Members {
		if m.Health != world.Healthy && m.Host != "" && !slices.Contains(f.Wanted.Members, m.Host) {
			text += " " + adviseLost(m.Host)
		}
	}
	return text
}

func adviseLost(host string) string {
	return "If " + host + " is lost, remove its member with " + advice.Run("remove-member", "member="+host, "lost=true") + "."
}

// isLive reports whether another cluster of the inventory claims the one that answers. A stated ID that fits decides.
func (f Facts) isLive(other engine.Cluster) bool {
	hasID := func(c engine.Cluster) bool {
		return c.ID != "" && strings.EqualFold(strings.TrimLeft(c.ID, "0x"), f.Report.Cluster.ID)
	}
	listsMember := slices.ContainsFunc(other.Members, func(host string) bool { return f.Report.Cluster.OnHost(host) != nil })
	return f.Report.Cluster.Known && !hasID(f.Wanted) && (hasID(other) || listsMember)
}

// refuseLastEndpoint returns nil unless a job would remove all members at which the inventory finds the cluster.
func (f Facts) refuseLastEndpoint(all []Difference) *Refusal {
	var leaving []string // client URLs
	for _, host := range lists.Without(f.listMemberHosts(), f.Wanted.Members...) {
		leaving = slices.Concat(leaving, f.spec(host).Member.ClientURLs, f.Report.Cluster.OnHost(host).ClientURLs)
	}
	stays := func(endpoint string) bool { return !world.SharesAddress(leaving, []string{endpoint}) }
	changesMembers := slices.ContainsFunc(all, func(d Difference) bool { return d.Subject == Members && d.Job != nil })
	if !changesMembers || len(f.Wanted.Endpoints) == 0 || slices.ContainsFunc(f.Wanted.Endpoints, stays) {
		return nil
	}
	return &Refusal{Code: runs.ExitRefused, Text: "All endpoints in the inventory belong to members that are to leave, so etcdplay would lose the cluster. " +
		"Write the client URLs of the listed hosts into endpoints, or delete that line."}
}

func (f Facts) findings(codes ...string) []check.Finding {
	return lists.Filter(f.Report.Findings, func(found check.Finding) bool { return slices.Contains(codes, found.Code) })
}

// isAboutUnfinishedRun also holds for the finding about a host that such a run has left masked.
func isAboutUnfinishedRun(f check.Finding) bool {
	return slices.Contains(runCodes, f.Code) || slices.ContainsFunc(f.Remedies, func(r check.Remedy) bool { return r.RunID != "" || r.TakesOver != "" })
}

// hasNoCluster reports whether no member answers, and each host is shown to have no data.
func (f Facts) hasNoCluster() bool {
	mayHaveData := func(h *check.HostFacts) bool { return h.Why != "" || !h.NoData }
	return !f.Report.Cluster.Known && len(f.Report.Hosts) > 0 && !slices.ContainsFunc(f.Report.Hosts, mayHaveData)
}

// adviseNewCluster leaves the choice to the operator. After a total loss, a bootstrap would give clients an empty cluster.
func (f Facts) adviseNewCluster() string {
	const state = "There is no cluster on the listed hosts, and apply does not create one. "
	if way := f.manager().OwnWay(jobs.Bootstrap); way != "" {
		return state + way
	}
	return state + "\nFor a new, empty cluster: " + advice.Run("bootstrap") + "\nTo bring a lost cluster back from its backup: " + advice.Run("restore-v3", "snapshot=latest")
}

// refuseUnread returns nil unless a job or the comparison of settings needs a host that was not read.
func (f Facts) refuseUnread(all []Difference) *Refusal {
	needed := lists.FlatMap(all, func(d Difference) []string { return d.needs })
	needed = append(needed, lists.Filter(f.listStaying(), func(host string) bool { return len(f.spec(host).Settings) > 0 })...)
	var text strings.Builder
	for _, name := range lists.Union(needed) {
		if why := f.host(name).Why; why != "" {
			text.WriteString(fmt.Sprintf("Host %s cannot be read: %s. ", name, why))
			if !slices.Contains(f.Wanted.Members, name) {
				text.WriteString("Its member still serves, so etcd has to be stopped there. ")
			}
		}
	}
	if text.String() == "" {
		return nil
	}
	return &Refusal{Code: runs.ExitUnreachable, Text: text.String() + "Correct the connection in the inventory, or start the host. " + advice.Inline("check") + " tests the connections."}
}
