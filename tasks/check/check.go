// Package check says whether a cluster is well, and what to do if it is not. It observes
// all members at once, and judges them. It changes nothing of a member, and does not
// know how a report is shown. Begin reading at Run for the observations, and at Judge for the
// findings. For a broken cluster, classify puts the observations into the model of package recovery,
// which chooses the steps. judgeDown words them for one member, and judgeOutage for all.
package check

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/clientcert"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// Level is how bad a finding is.
type Level int

const (
	Fine     Level = iota // only of a report: nothing was found
	Note                  // worth knowing, nothing is wrong
	Warning               // will become a failure, or makes one worse
	Critical              // the cluster does not serve, is about to stop, or loses data
)

func (l Level) String() string { return [...]string{"fine", "note", "warning", "critical"}[l] }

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
}

// Report is the state of a cluster.
type Report struct {
	Level    Level  // of the worst finding
	Verdict  string // one line: "etcd is healthy: 3 of 3 members serve, 1 may fail."
	Findings []Finding
	Cluster  world.Cluster
	Members  []MemberFacts // in the order of Cluster.Members
	Hosts    []HostFacts   // in the order of Options.Hosts
	At       time.Time
	Took     time.Duration
}

// MemberFacts is what a member says of itself, beside its state in the survey.
type MemberFacts = etcd.MemberFacts

// Options says what else to observe.
type Options struct {
	Hash bool // compare the data of all voters; this reads the whole key space of each
	// Hosts is the hosts of the inventory, which are read too. Without any, only etcd is
	// asked, and the cures begin with the command that writes an inventory.
	Hosts []engine.HostSpec
	// SpareHosts belong to no cluster of the inventory. An etcd that runs there is reported.
	SpareHosts []engine.HostSpec
	// Backups is the same for all checks of one cluster; nil if its backups do not matter.
	Backups *Backups
	// SkipData leaves the data of members that are down unread, for which this program is sent to their hosts.
	SkipData bool
	// TrialTime is how long a member's etcd may take to start on a copy of incomplete data. Zero allows a few seconds,
	// and only little data: see Report.HasUnfinishedTrial.
	TrialTime time.Duration
	// Rejoining is the hosts whose members were removed only so that they can join again. Those that a
	// run on this machine has removed for that are known without it.
	Rejoining []string
	// RenewalVars are variables for renew-certificates that say where certificates come from, each NAME=VALUE.
	RenewalVars []string
	// FindWorking returns the run that works on the cluster, also from another machine. It may be nil, and
	// is called only if members are missing.
	FindWorking func(context.Context) *runs.Holder
	// HasHooks says that the inventory has hooks, which a run may have left unfinished.
	HasHooks bool
	// ReadTimers returns the timers that run playbooks on the cluster. It may be nil.
	ReadTimers func(context.Context) []TimerFacts
	// Remembered is for the first observation of Hosts instead of Look.At. Its hosts may answer with what the
	// command has read a moment ago. It may be nil.
	Remembered func(ctx context.Context, host string) (conn.Reader, error)
	// Recent lets the checks of many clusters share one reading of the state folder. It may be nil.
	Recent *RecentRuns
	Naming
}

// Naming is what the commands of a report need, so that they concern this cluster.
type Naming struct {
	// Select is the flags that select the inventory and the cluster, such as --cluster NAME.
	Select []string
	// Spares is the hosts of the inventory that belong to no cluster.
	Spares []string
	// Draft is the file to which a command writes an inventory; "" means inventory.hcl.
	Draft string
	// Init is the arguments with which init writes the inventory, if the hosts were found without one.
	Init []string
}

// InitCommand returns the command that writes the inventory; "" unless Init is set.
func (n Naming) InitCommand() string {
	if n.Init == nil {
		return ""
	}
	return advice.Command(append([]string{"init"}, n.Init...)...) + " > " + command(cmp.Or(n.Draft, "inventory.hcl"))
}

// Run reads the state of the cluster at these endpoints and judges it. The error is only
// for credentials of this machine that cannot be read; a cluster that does not answer has
// a report, whose Cluster is not Known.
func Run(ctx context.Context, l engine.Look, endpoints []string, o Options) (Report, error) {
	start := time.Now()
	var hosts []HostFacts
	var backups []backup.Contents
	var reading sync.WaitGroup
	first := l
	if o.Remembered != nil {
		first.At = o.Remembered
	}
	reading.Go(func() { hosts = readHosts(ctx, first, o.Hosts) })
	if o.Backups != nil {
		reading.Go(func() { backups = o.Backups.read(ctx, l) })
	}
	var timers []TimerFacts
	if o.ReadTimers != nil {
		reading.Go(func() { timers = o.ReadTimers(ctx) })
	}
	var onHosts map[string]clientcert.Found
	if from := clientcert.Of(l); from != nil {
		reading.Go(func() { onHosts = from.ReadAll(ctx) })
	}
	findStrays := seekStrays(ctx, l, o.SpareHosts)
	examined, err := etcd.Examine(ctx, l, endpoints, o.Hash)
	reading.Wait()
	strays := findStrays(examined.Cluster)
	if err != nil {
		return Report{}, err
	}
	if near, ok := findDetours(l, examined.Cluster, hosts); ok {
		if examined, err = etcd.Examine(ctx, near, endpoints, o.Hash); err != nil {
			return Report{}, err
		}
	}
	var move Move
	if c := examined.Cluster; !c.Known && !c.Refused && c.ID == "" {
		move = findMove(l.Cluster, o.SpareHosts, strays, readRuns(l, hosts, nil, o.Recent))
		if there, ok := move.examine(ctx, l, o); ok {
			examined = there
		}
	}
	var working *runs.Holder
	if b := examined.Cluster.Budget(); o.FindWorking != nil && (!b.Known || b.Healthy < max(len(hosts), b.Voters+b.Learners)) {
		reading.Go(func() { working = o.FindWorking(ctx) })
	}
	var lostSpares []string
	if len(examined.Cluster.Members) == 2 || slices.ContainsFunc(hosts, func(h HostFacts) bool { return h.Why != "" }) {
		reading.Go(func() { lostSpares = findLostSpares(ctx, l, o.SpareHosts) })
	}
	early := &judge{id: examined.Cluster.ID, Facts: Facts{Examination: examined, Client: l.Cluster, Backups: backups, Now: start}}
	early.members = examined.Cluster.Members
	served := early.classify()
	doubted := early.hasOtherBackup() || slices.ContainsFunc(served.Machines, served.IsAhead)
	for i := range hosts {
		m := examined.Cluster.OnHost(hosts[i].Host)
		hosts[i].details().isApart = m != nil && len(early.apartFrom(*m)) > 0
	}
	observeSuspects(ctx, l, examined.Cluster, hosts, doubted, o)
	tryData(ctx, l, hosts, o.TrialTime)
	breakTie(examined, hosts, func(m world.Member, revision int64) (uint32, error) {
		return etcd.SumKeys(ctx, l, m.Endpoint, revision)
	})
	reading.Wait()
	until, err := etcd.ClientCertificateUntil(l.Cluster.TLS)
	if err != nil {
		return Report{}, err
	}
	if onHosts != nil {
		until = noteClientCertificates(hosts, onHosts)
	}
	compareCertificates(hosts, o.Hosts, examined, l.Cluster.TLS, start)
	var left []runs.LeftHooks
	if o.HasHooks && l.StateDir != "" && o.Recent.mayHave(l.Cluster.Name) {
		left = runs.ListLeftHooks(l.StateDir, l.Cluster.Name)
	}
	r := Judge(Facts{
		Examination: examined, Endpoints: endpoints, Client: l.Cluster, ClientUntil: until,
		InventoryHosts: o.Hosts, Hosts: hosts, Strays: strays, Move: move, Backups: backups, Naming: o.Naming, Now: start,
		Runs: readRuns(l, hosts, working, o.Recent), LeftHooks: left, Rejoining: o.Rejoining, LostSpares: lostSpares, Timers: timers,
		RenewalVars: o.RenewalVars,
	})
	r.Took = time.Since(start)
	return r, ctx.Err()
}
