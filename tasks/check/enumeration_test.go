package check

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// The tests of this file judge every combination of some states of hosts. Their rules know what each host
// really has, and use no reasoning of the judge.

// hostState is what one host has.
type hostState struct {
	name     string
	revision int64 // of a whole database of its member; 0 if there is none
	whole    bool  // etcd could start with its data
	runs     bool
	blocked  bool // a person has to see to the host
	change   func(h *facts.Host, d *memberdata.Observation)
}

func listHostStates() []hostState {
	all := []hostState{
		{name: "database damaged", change: func(_ *facts.Host, d *memberdata.Observation) { damage(d) }},
		{name: "no data", change: func(h *facts.Host, d *memberdata.Observation) { *d, h.NoData = memberdata.Observation{}, true }},
		{name: "removed", change: func(_ *facts.Host, d *memberdata.Observation) { d.Removed = true }},
		{name: "off", blocked: true, change: func(h *facts.Host, _ *memberdata.Observation) {
			*h = facts.Host{Name: h.Name, Why: noAnswer, Unread: facts.TimedOut}
		}},
		{name: "disk full", revision: 50, whole: true, blocked: true, change: func(h *facts.Host, _ *memberdata.Observation) { h.Free = 0 }},
	}
	damageLog := func(_ *facts.Host, d *memberdata.Observation) {
		d.Problem, d.LogReadable, d.Member, d.Cluster = "cannot read the log", false, "", ""
	}
	for _, revision := range []int64{10, 50, 70} {
		all = append(all,
			hostState{name: fmt.Sprint("stopped at ", revision), revision: revision, whole: true},
			hostState{name: fmt.Sprint("waits at ", revision), revision: revision, whole: true, runs: true},
			hostState{name: fmt.Sprint("log damaged at ", revision), revision: revision, change: damageLog})
	}
	return all
}

// apply gives the state to a host whose member has failed.
func (s hostState) apply(f *fixture, i int) {
	d := f.Hosts[i].Evidence.Data
	if s.revision > 0 {
		setProgress(d, uint64(2*s.revision), s.revision)
	}
	if s.change != nil {
		s.change(f.Hosts[i], d)
	}
	if s.runs {
		f.wait(i)
	}
}

// combine yields the combinations of states for n hosts: all if stride is 1, else one of so many.
func combine(n, stride int) iter.Seq[[]hostState] {
	return func(yield func([]hostState) bool) {
		states := listHostStates()
		for code := 0; ; code += stride {
			hosts, rest := make([]hostState, n), code
			for i := range hosts {
				hosts[i], rest = states[rest%len(states)], rest/len(states)
			}
			if rest > 0 || !yield(hosts) {
				return
			}
		}
	}
}

// incident is a broken cluster, and the advice on it.
type incident struct {
	hosts  []hostState // a, b, c, …
	backup int64       // its revision; 0 if there is none
	faults []Finding
	steps  []Remedy // that repair would try if none helped
}

func judgeIncident(f fixture, hosts []hostState, backup int64) incident {
	if backup > 0 {
		f.addBackup(backup)
	}
	report := judge(f.Facts)
	c := incident{hosts: hosts, backup: backup, faults: report.Faults()}
	for {
		_, next, ok := report.ChooseRemedy(func(r Remedy) bool {
			return slices.ContainsFunc(c.steps, func(tried Remedy) bool { return tried.Command == r.Command })
		})
		if !ok {
			return c
		}
		c.steps = append(c.steps, next)
	}
}

func (c incident) String() string {
	return fmt.Sprintf("hosts %q, backup at %d: %q", lists.Map(c.hosts, func(s hostState) string { return s.name }), c.backup,
		lists.Map(c.steps, func(r Remedy) string { return r.Command + ": " + r.Cost }))
}

func (c incident) count(is func(hostState) bool) int { return len(lists.Filter(c.hosts, is)) }

// listTargets returns the hosts that a remedy starts, replaces or removes.
func (c incident) listTargets(r Remedy) (targets []hostState) {
	for _, v := range r.Vars {
		switch name, value, _ := strings.Cut(v, "="); name {
		case "hosts", "failed":
			for host := range strings.SplitSeq(value, ",") {
				targets = append(targets, c.hosts[host[0]-'a'])
			}
		case "id":
			targets = append(targets, c.hosts[value[0]-'1'])
		}
	}
	return targets
}

func makesNewCluster(r Remedy) bool {
	return r.Playbook == "recover-quorum-v3" || r.Playbook == "restore-v3"
}

func removesMember(r Remedy) bool {
	return r.Playbook == "replace-member" || r.Playbook == "remove-member"
}

// rules has the incidents that break each rule.
type rules map[string][]incident

func (all rules) forbid(c incident, what string, happens bool) {
	if happens {
		all[what] = append(all[what], c)
	}
}

func (all rules) report(t *testing.T) {
	for what, cases := range all {
		t.Errorf("%s in %d cases, such as %v", what, len(cases), cases[0])
	}
}

// checkAny has the rules for every incident.
func (all rules) checkAny(c incident) {
	all.forbid(c, "no way out", len(c.steps) == 0 && !slices.ContainsFunc(c.faults, func(f Finding) bool { return f.Need != "" || f.Passing }))
	for _, r := range c.steps {
		for _, s := range c.listTargets(r) {
			all.forbid(c, "a step on a host that needs a person", s.blocked)
			all.forbid(c, "a start on unusable data", r.Playbook == "start-member" && !s.whole)
		}
	}
}

// checkOutage has the rules for a cluster without a quorum.
func (all rules) checkOutage(c incident) {
	quorum := len(c.hosts)/2 + 1
	best := slices.Max(lists.Map(c.hosts, func(s hostState) int64 { return s.revision }))
	blocked := c.count(func(s hostState) bool { return s.blocked })
	current := c.count(func(s hostState) bool { return s.whole && s.revision == best })
	running := c.count(func(s hostState) bool { return s.runs })
	all.forbid(c, "no step, although there are hosts and data", len(c.steps) == 0 && blocked == 0 && running < quorum && max(best, c.backup) > 0)
	for _, r := range c.steps {
		all.forbid(c, "a removal without a quorum", removesMember(r))
		all.forbid(c, "a new cluster while a host needs a person", makesNewCluster(r) && blocked > 0)
		// A removed member knows of revision 50, so that those at 10 are behind.
		all.forbid(c, "a new cluster where a start would do", makesNewCluster(r) && current >= quorum && best >= 50)
		switch r.Playbook {
		case "restore-v3":
			all.forbid(c, "a restore although a database has more", c.backup < best)
		case "recover-quorum-v3":
			all.forbid(c, "a recovery although the backup has more", c.backup > best)
			var survivor rune
			var revision int64
			_, err := fmt.Sscanf(r.Cost, "You lose all writes that are not in the database on %c, which has revision %d", &survivor, &revision)
			all.forbid(c, "another survivor than the best", err != nil || revision != best || c.hosts[survivor-'a'].revision != best)
		case "start-member":
			waiting := c.count(func(s hostState) bool { return s.runs && s.revision < best })
			started := len(lists.Filter(c.listTargets(r), func(s hostState) bool { return !s.runs && s.revision < best }))
			all.forbid(c, "the start of a quorum that is behind", started > 0 && waiting+started >= quorum)
		}
	}
}

// checkMinority has the rules for a cluster that serves at revision 50.
func (all rules) checkMinority(c incident) {
	ahead := c.count(func(s hostState) bool { return s.revision > 50 })
	for i, r := range c.steps {
		all.forbid(c, "a new cluster although this one has all writes", makesNewCluster(r) && ahead == 0)
		if !removesMember(r) {
			continue
		}
		s := c.listTargets(r)[0]
		isStarted := slices.ContainsFunc(c.steps[:i], func(r Remedy) bool { return r.Playbook == "start-member" })
		all.forbid(c, "the removal of a member that runs", s.runs)
		all.forbid(c, "the removal of whole data before a start", s.whole && !isStarted)
		all.forbid(c, "the removal of writes that the cluster lacks", s.revision > 50)
	}
}

func TestEveryPowerCut(t *testing.T) {
	broken := rules{}
	for _, size := range []struct {
		members, stride int
		id              string // in the inventory
	}{{1, 1, ""}, {1, 1, "c1"}, {3, 1, ""}, {3, 5, "c1"}, {5, 1999, ""}} {
		for hosts := range combine(size.members, size.stride) {
			for _, backup := range []int64{0, 30, 60} {
				f := withData(size.members)
				f.Client.ID = size.id
				for i := range f.cutPower() {
					hosts[i].apply(&f, i)
				}
				c := judgeIncident(f, hosts, backup)
				broken.checkAny(c)
				broken.checkOutage(c)
			}
		}
	}
	broken.report(t)
}

// loseLeader lets the first members answer at these revisions, without a leader. Their data is not read.
func (f *fixture) loseLeader(revisions []int64) (hosts []hostState) {
	f.Cluster.Leader = ""
	for i, revision := range revisions {
		m := &f.Cluster.Members[i]
		m.Health, m.Standing, m.Revision, m.Applied = world.Unhealthy, world.Leaderless, revision, uint64(2*revision)
		hosts = append(hosts, hostState{name: fmt.Sprint("answers at ", revision), revision: revision, whole: true, runs: true})
	}
	return hosts
}

func TestSurvivorWithUnreadData(t *testing.T) {
	broken := rules{}
	for _, revisions := range [][]int64{{50, 70}, {70, 50}} {
		f := withData(5)
		hosts := f.loseLeader(revisions)
		for len(hosts) < 5 {
			damage(f.fail(len(hosts)))
			hosts = append(hosts, hostState{name: "database damaged"})
		}
		broken.checkOutage(judgeIncident(f, hosts, 0))
	}
	broken.report(t)
}

func TestEveryLostQuorum(t *testing.T) {
	broken := rules{}
	for _, size := range []struct {
		revisions    []int64 // of those that answer
		down, stride int
	}{{[]int64{50}, 2, 1}, {[]int64{50, 70}, 3, 11}, {[]int64{70, 50}, 3, 11}} {
		for down := range combine(size.down, size.stride) {
			f := withData(len(size.revisions) + size.down)
			hosts := f.loseLeader(size.revisions)
			for i, s := range hosts {
				f.examine(i)
				s.apply(&f, i)
				f.Hosts[i].State = "active"
			}
			for i, s := range down {
				f.fail(len(hosts) + i)
				s.apply(&f, len(hosts)+i)
			}
			c := judgeIncident(f, append(hosts, down...), 60)
			broken.checkAny(c)
			broken.checkOutage(c)
		}
	}
	broken.report(t)
}

func TestEveryMinority(t *testing.T) {
	broken := rules{}
	serves := hostState{name: "serves", revision: 50, whole: true, runs: true}
	for _, size := range []struct{ up, down int }{{2, 1}, {4, 1}, {3, 2}} {
		for down := range combine(size.down, 1) {
			for _, applied := range []uint64{100, 200} { // at 200, the cluster has the entries of all, but lacks the effect of some
				f := withData(size.up + size.down)
				for i := range size.up {
					f.Cluster.Members[i].Applied = applied
				}
				for i, s := range down {
					f.fail(size.up + i)
					s.apply(&f, size.up+i)
				}
				c := judgeIncident(f, append(slices.Repeat([]hostState{serves}, size.up), down...), 30)
				broken.checkAny(c)
				broken.checkMinority(c)
			}
		}
	}
	broken.report(t)
}
