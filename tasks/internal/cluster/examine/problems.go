package examine

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// Problem is one thing that is wrong with a cluster.
type Problem struct {
	About string // a member, or an alarm
	What  string
	Cure  string // the remedy; "" if only waiting helps
}

func (p Problem) String() string {
	if p.Cure == "" {
		return p.About + " " + p.What
	}
	return p.About + " " + p.What + "; " + p.Cure
}

// Problems is what is wrong with a cluster, each with its remedy.
func Problems(c world.Cluster) []string {
	return lists.Map(FindProblems(c, nil), Problem.String)
}

// FindProblems returns the problems of each member, differences in their data, and the
// alarms of the cluster.
func FindProblems(c world.Cluster, hashes *heavy.Comparison) []Problem {
	b := c.Budget()
	quorum := b.Healthy >= b.Quorum
	var all []Problem
	for _, m := range c.Members {
		p := Problem{About: c.UniqueLabel(m), What: c.WhyUnhealthy(m)}
		switch {
		case m.Health == world.Healthy && m.Lacks > 0:
			p.Cure = AdviseReplacement(c, m, true)
			if better := c.BetterLeader(); better != nil {
				p.Cure = "make " + better.Label() + " the leader: " + c.AdviseLeader(*better) + ", then " + p.Cure
			}
		case m.Health == world.Healthy && len(c.AlarmsOf(m.ID)) > 0:
			continue // reported with the alarm
		case m.Health == world.Healthy:
			if p.What == "" && m.Name == "" {
				p.What = "has not published its name yet"
			}
		case m.Why == "":
			continue // a member that is only planned and not started yet
		case m.Foreign != "":
			p.Cure = "if that is the right cluster, write its ID into the inventory's cluster block (id), else " + AdviseReplacement(c, m, false)
		case quorum && len(m.ClientURLs) == 0:
			p.Cure = "start etcd there, or " + AdviseReplacement(c, m, false)
		case quorum:
			p.Cure = "for the cause and the fix, see " + advice.Inline("check")
		}
		if p.What != "" {
			all = append(all, p)
		}
	}
	if hashes != nil && !hashes.AllEqual() {
		hashes = hashes.KeepComparable()
		for _, id := range hashes.Missing {
			if m := c.Member(id); m != nil && m.Health == world.Healthy {
				all = append(all, Problem{About: c.UniqueLabel(*m), What: "returned no hash of its data to compare (HashKV)"})
			}
		}
		odd := hashes.Outliers()
		for _, id := range odd {
			if m := c.Member(id); m != nil && m.Lacks == 0 {
				all = append(all, Problem{c.UniqueLabel(*m), fmt.Sprintf("has different data from the other members (%s)", hashes.DescribeMethod()), AdviseReplacement(c, *m, true)})
			}
		}
		if len(odd) == 0 && len(hashes.Missing) == 0 {
			all = append(all, Problem{
				"the members", fmt.Sprintf("have different data (%s), and no majority has the same data", hashes.DescribeMethod()),
				"stop all writes; choose the member with the right data, then replace the others (" + advice.Run("replace-member", "failed=HOST", "even_if_healthy=true") + ") or restore its snapshot (restore-v3)",
			})
		}
	}
	latest := int64(0)
	for _, m := range c.Members {
		latest = max(latest, m.Revision)
	}
	for _, a := range c.AlarmAdvice(latest) {
		all = append(all, Problem{"alarm " + a.Kind, a.What, a.Cure})
	}
	return all
}

// AdviseReplacement is the command that replaces the member, or removes it if no host of
// the inventory has its peer URLs. Replacing a member that serves needs even_if_healthy.
func AdviseReplacement(c world.Cluster, m world.Member, serves bool) string {
	if m.Host == "" {
		remove := c.Etcdctl("member remove " + m.ID)
		if len(c.Inventory) > 0 {
			remove = advice.Run("remove-member", "id="+m.ID)
		}
		return "remove it: " + remove + " (no host of the inventory has its peer URLs)"
	}
	return "replace it: " + advice.Inline(ReplacementWords(m.Host, serves)...)
}

// ReplacementWords is the arguments of etcdplay that replace the member on a host. One
// that serves is replaced only if that is confirmed.
func ReplacementWords(host string, serves bool) []string {
	words := []string{"run", "replace-member", "--var", "failed=" + host}
	if serves {
		words = append(words, "--var", "even_if_healthy=true")
	}
	return words
}
