package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// Facts is all that is judged.
type Facts struct {
	etcd.Examination
	Endpoints []string // that were asked
	// Client is the inventory's cluster, or without an inventory only the login and the
	// certificates.
	Client         engine.Cluster
	ClientUntil    time.Time // when the certificate of this program expires; zero without one
	InventoryHosts []engine.HostSpec
	Hosts          []HostFacts // in the order of InventoryHosts
	Strays         []StrayFacts
	Move           Move
	Backups        []backup.Contents
	LostSpares     []string // that do not answer; read only if a spare may be advised
	Runs           []RunFacts
	LeftHooks      []runs.LeftHooks
	Timers         []TimerFacts
	Rejoining      []string // see Options
	RenewalVars    []string // the same
	Naming
	Now time.Time
}

// inventory reports whether an inventory is in use.
func (f Facts) inventory() bool { return len(f.InventoryHosts) > 0 }

// Judge finds what is wrong. The same observations always have the same findings, worst first.
func Judge(f Facts) Report {
	j := &judge{Facts: f}
	j.id = j.findClusterID()
	j.members = j.listMembers()
	j.state = j.classify()
	j.steps = j.state.ListSteps()
	j.judgeQuorum()
	j.judgeHosts()
	j.judgeEphemeralData()
	j.judgePods()
	j.judgeCertificates()
	j.judgeStrays()
	if f.Cluster.Known {
		j.judgeMembers()
		j.judgePeers()
		j.judgeUnasked()
		j.judgeUnlisted()
		j.judgeInventory()
		j.judgeAlarms()
		j.judgeData()
		j.judgeHistory()
		j.judgeVersions()
		j.judgeNextStart()
		j.judgeDifferences()
		j.judgeSpace()
		j.judgeSpeed()
		j.judgeClocks()
		j.judgeBackups()
		j.judgeTokens()
		j.judgeTLS()
		j.judgeTimers()
	}
	j.judgeDataDirs()
	j.judgeRuns()
	for i := range j.findings {
		j.leaveToManager(&j.findings[i])
		j.completeCommands(&j.findings[i])
	}
	slices.SortStableFunc(j.findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(b.Level, a.Level), cmp.Compare(indexOfCode(a.Code), indexOfCode(b.Code)), strings.Compare(a.About, b.About))
	})
	r := Report{Cluster: f.Cluster, Members: f.Members, Hosts: f.Hosts, At: f.Now, Findings: j.findings}
	if len(r.Findings) > 0 {
		r.Level = r.Findings[0].Level
	}
	r.Verdict = j.verdict(r.Level)
	return r
}

// judge collects the findings on some observations.
type judge struct {
	Facts
	id       string               // see findClusterID
	members  []world.Member       // see listMembers
	doubts   map[string]*obstacle // by host; see findDoubt
	state    recovery.State
	steps    []recovery.Step // all that may help
	findings []Finding

	hasNamedSources bool // a finding says where new certificates can come from
}

func indexOfCode(code string) int {
	return slices.IndexFunc(codes, func(c Code) bool { return c.Code == code })
}

// add adds a finding. cause and cure are whole sentences. The result is valid until the next call.
func (j *judge) add(level Level, code, about, cause, cure string, commands ...string) *Finding {
	if about == allMembers {
		about = wholeCluster
	}
	j.findings = append(j.findings, Finding{
		Code: code, Level: level, About: about, Cause: cause, Cure: cure, Commands: commands, Alert: codes[indexOfCode(code)].Alert,
	})
	return &j.findings[len(j.findings)-1]
}

// wholeCluster is what a finding is about that concerns no single member.
const wholeCluster = "cluster"

const allMembers = "all members"

// names lists members, or hosts of members.
func (j *judge) names(of []string) string {
	if len(of) > 1 && len(of) == len(j.Cluster.Members) {
		return allMembers
	}
	return prose.List(of)
}

// verdict is the state of the cluster in one line.
func (j *judge) verdict(worst Level) string {
	name := strings.TrimSpace("etcd " + j.Client.Name)
	if j.Client.Name == "etcd" {
		name = "etcd"
	}
	c, b := j.Cluster, j.Cluster.Budget()
	switch {
	case !c.Known && c.Refused:
		return name + " refuses access to etcdplay, so its state is unknown."
	case !c.Known && c.ID != "" && j.isOther():
		return name + " does not answer at these endpoints, but another cluster does."
	case !c.Known && c.ID != "":
		return name + " is more than one cluster."
	case !c.Known && len(j.Hosts) > 0 && !slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return !h.isIdle() }):
		return name + " is down: etcd runs on none of its hosts."
	case !c.Known:
		return name + " does not answer, so its state is unknown."
	}
	serving := len(lists.Filter(c.Members, func(m world.Member) bool { return m.Health == world.Healthy }))
	state := fmt.Sprintf("%d of %s", serving, countDoing(len(c.Members), "member", "serve"))
	switch {
	case !j.hasQuorum():
		return fmt.Sprintf("%s is down: %s, and writes need %d.", name, state, b.Quorum)
	case b.Tolerance() < 0:
		state += " requests from this machine, but the cluster has a quorum"
	case j.tolerance() == 0:
		if len(c.Alarms) == 0 { // else they have stopped already
			state += "; the next failure stops all writes"
		}
	default:
		state += fmt.Sprintf(", %d may fail", j.tolerance())
	}
	switch {
	case len(c.Alarms) > 0:
		return name + " refuses writes: " + state + "."
	case worst == Critical:
		return name + " is at risk: " + state + "."
	case worst == Warning:
		return name + " needs attention: " + state + "."
	}
	return name + " is healthy: " + state + "."
}

// hasQuorum reports whether the cluster accepts writes. A single voter that serves proves
// it, since that takes a quorum: the others may only refuse this program.
func (j *judge) hasQuorum() bool { return j.Cluster.Budget().Healthy > 0 }

// observedMember returns what the member with this ID says of itself; zero if nothing.
func (j *judge) observedMember(id string) etcd.MemberFacts {
	return ptr.Or(lists.Find(j.Members, func(f MemberFacts) bool { return f.ID == id }), MemberFacts{})
}

// observedHost returns what is known of a host; nil if it was not observed.
func (j *judge) observedHost(host string) *HostFacts {
	return lists.Find(j.Hosts, func(h HostFacts) bool { return host != "" && h.Host == host })
}

// countDoing returns "1 voter runs" or "2 voters run".
func countDoing(n int, noun, verb string) string {
	if n == 1 {
		verb += "s"
	}
	return prose.Count(n, noun) + " " + verb
}
