package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// judgeQuorum says whether the cluster accepts writes. If it does not, its finding names
// the members that are down, so that they have no findings of their own.
func (j *judge) judgeQuorum() {
	c, b := j.Cluster, j.Cluster.Budget()
	switch {
	case !c.Known && (c.Refused && j.explainsRefusal(j.Certificates) || j.explainsSilence(j.Certificates)):
	case !c.Known && c.Refused:
		j.add(Warning, "credentials-refused", wholeCluster, capital(c.Why)+".",
			"Correct the certificates or the login. Until then nobody can tell from here whether the cluster is well.")
	case !c.Known && c.ID != "" && j.isOther():
		j.add(Critical, "wrong-cluster", wholeCluster, capital(c.Why)+".", "Check the endpoints, and the ID of the cluster in the inventory.")
	case !c.Known && c.ID != "":
		j.add(Critical, "several-clusters", wholeCluster, capital(c.Why)+".",
			"Find out which cluster the clients should use, and stop etcd on the hosts of the other one.")
	case !c.Known:
		j.judgeSilence()
	case !j.hasQuorum():
		j.judgeLostQuorum()
	case b.Voters == b.Healthy && b.Voters == 2:
		j.add(Warning, "no-tolerance", wholeCluster, "The cluster has 2 voters and needs both: if either fails, it accepts no writes.",
			"Add a third member.", j.etcdplay("run", "join-member", "--var", "new="+j.spare())...)
	case b.Voters == b.Healthy && b.Voters == 1:
		j.add(Note, "no-tolerance", wholeCluster, "The cluster has a single voter: if it fails, nothing serves.",
			"If others depend on this cluster, add two members.", j.etcdplay("run", "join-member", "--var", "new="+j.spare())...)
	case b.Voters%2 == 0:
		j.add(Note, "even-voters", wholeCluster, fmt.Sprintf("The cluster has %d voters and tolerates no more failures than with %d.", b.Voters, b.Voters-1),
			"Add a member, or remove one.")
	}
}

// judgeSilence is for a cluster of which no member answers. Its hosts may say why.
func (j *judge) judgeSilence() {
	var states, starts, logs []string
	hosts := map[string][]string{} // by state
	members, empty := 0, 0
	for i := range j.Hosts {
		h := &j.Hosts[i]
		if len(j.Client.Members) > 0 && !slices.Contains(j.Client.Members, h.Host) {
			continue // a spare
		}
		if members++; h.NoData {
			empty++
		}
		state := h.describe()
		switch {
		case state != "":
			starts = append(starts, j.startOn(h)...)
		case h.State == "active":
			state, logs = h.Unit+" runs", append(logs, j.logOn(h)...)
		default:
			continue
		}
		if hosts[state] == nil {
			states = append(states, state)
		}
		hosts[state] = append(hosts[state], h.Host)
	}
	cause := capital(j.Cluster.Why) + "."
	for i, state := range states {
		states[i] = list(hosts[state]) + ": " + state
	}
	if len(states) > 0 {
		cause += " On the hosts: " + strings.Join(states, "; ") + "."
	}
	switch {
	case empty > 0 && empty == members && j.Client.API != 2:
		snapshot := "latest"
		if len(j.Client.Backups) == 0 {
			snapshot = "/PATH"
		}
		j.add(Critical, "unreachable", wholeCluster, cause+" None of them has data of a member.",
			"If the cluster is new, create it. If its hosts or their data were lost, restore the newest backup. These plans change nothing yet.",
			slices.Concat(j.etcdplay("plan", "bootstrap"), j.etcdplay("plan", "restore-v3", "--var", "snapshot="+snapshot))...)
	case len(starts) > 0:
		j.add(Critical, "unreachable", wholeCluster, cause, "Start etcd again. If it does not come back, its log says why.", lists.AppendNew(nil, starts...)...) // one run may be what several hosts need
	case len(logs) > 0:
		j.add(Critical, "unreachable", wholeCluster, cause, "Check that this machine reaches the client URLs, then what the logs say.", logs...)
	default:
		j.add(Critical, "unreachable", wholeCluster, cause, "Check the endpoints and the network, then whether etcd runs on the hosts.")
	}
}

// isOther reports whether the members that answer belong to another cluster than the
// inventory's.
func (j *judge) isOther() bool {
	want := strings.TrimLeft(strings.TrimPrefix(j.Client.ID, "0x"), "0")
	return want != "" && !strings.EqualFold(want, j.Cluster.ID)
}

// judgeLostQuorum tells apart a cluster whose members are down from one whose members run
// and have no leader.
func (j *judge) judgeLostQuorum() {
	c, b := j.Cluster, j.Cluster.Budget()
	var down, lost, unborn, starts []string
	running, silent := 0, false
	for _, m := range c.Members {
		about := c.UniqueLabel(m)
		switch {
		case m.Learner || m.Health == world.Healthy:
		case m.Version != "" || m.Refused || j.isStarting(m):
			running++
		default:
			down = append(down, about+" ("+j.whyDown(m)+")")
			silent = silent || m.Silent
			if len(m.ClientURLs) == 0 {
				unborn = append(unborn, about)
			}
			if slices.Contains(j.Client.Members, m.Host) {
				lost = append(lost, m.Host)
			}
			starts = append(starts, j.startMember(m)...)
			if h := j.hostFacts(m.Host); h != nil && h.State == "active" {
				starts = append(starts, j.restartOn(h)...) // it hangs
			}
		}
	}
	if len(down) == 0 || running+b.Healthy >= b.Quorum {
		if slices.ContainsFunc(j.Members, func(f etcd.MemberFacts) bool { return j.explainsSilence(f.Certificates) }) {
			return
		}
		cause := fmt.Sprintf("%s, which is enough for a quorum of %d, but have no leader.", plural(running+b.Healthy, "voter runs", "voters run"), b.Quorum)
		if len(down) > 0 {
			cause += " Down: " + strings.Join(down, ", ") + "."
		}
		j.add(Critical, "no-leader", wholeCluster, cause,
			"An election takes a few seconds: check again. If there is still no leader, the members do not reach each other on their peer URLs: look at the network between them, and at their logs.", starts...)
		return
	}
	cause := fmt.Sprintf("%d of %s, and %d are needed. Down: %s.", b.Healthy+running, plural(b.Voters, "voter runs", "voters run"), b.Quorum, strings.Join(down, ", "))
	cure := "Start the members that are down."
	if silent {
		cure = "Look whether the hosts that do not answer are off, cut off or overloaded, and start etcd there again."
	}
	if len(unborn) > 0 {
		cause += fmt.Sprintf(" %s counts since its addition, although it has never served.", list(unborn))
		cure += fmt.Sprintf(" A new member starts on an empty data directory, with --initial-cluster-state=existing and --initial-cluster=%s.", j.initialCluster())
	}
	switch {
	case len(starts) > 0:
		j.add(Critical, "no-quorum", wholeCluster, cause, cure, lists.AppendNew(nil, starts...)...) // one run may be what several hosts need
	case !j.inventory():
		j.add(Critical, "no-quorum", wholeCluster, cause, cure+" With an inventory, the check also reads the hosts, and prints what helps.", j.etcdplay("check")...)
	case len(lost) == 0:
		j.add(Critical, "no-quorum", wholeCluster, cause, cure)
	default:
		j.add(Critical, "no-quorum", wholeCluster, cause,
			cure+" Only if these hosts or their data are lost for good, continue with the data of a member that is left. The plan changes nothing yet.",
			j.etcdplay("plan", "recover-quorum-v3", "--var", "lost="+strings.Join(lost, ","))...)
	}
}

// initialCluster is the setting of that name with which a new member starts.
func (j *judge) initialCluster() string {
	var all []string
	for _, m := range j.Cluster.Members {
		for _, u := range m.PeerURLs {
			all = append(all, cmp.Or(m.Name, m.Host, "NAME")+"="+u)
		}
	}
	return strings.Join(all, ",")
}

// capital begins a reason like a sentence.
func capital(text string) string {
	return strings.ToUpper(text[:min(1, len(text))]) + text[min(1, len(text)):]
}
