// Package gather reads the members, hosts, backups and runs of a cluster into facts.Facts. It changes nothing of a
// member. It must not know findings, remedies or their wording.
//
// Begin reads what every check needs. Finish takes a closer look where something is wrong. Watch reads a second time,
// where progress or speed is in question.
package gather

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
)

// Options says what else to observe.
type Options struct {
	Hash bool // compare the data of all voters; this reads the whole key space of each
	// IsUrgent says that a repair waits, so that Hash leaves out a long comparison on which no decision depends.
	IsUrgent bool
	// PlansFollow says that trial plans follow, which need the hashes of the voters. The check then compares them first.
	PlansFollow bool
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
	// and only little data. It also limits the salvage of damaged data, which zero leaves out. See Report.HasUnfinishedTrial.
	TrialTime time.Duration
	// Repetition counts the checks before this one in which a reading has run out of time. The time limits grow with it.
	// See Report.TimedOut.
	Repetition int
	// SampleTime is how long to measure why the cluster is slow. The report then has only faults and findings about speed.
	// With zero, the check measures briefly, and only if it has a reason.
	SampleTime time.Duration
	// ShowSampling is called several times a second while the check measures. It may be nil.
	ShowSampling func(elapsed time.Duration)
	// Rejoining is the hosts whose members were removed only so that they can join again. Those that a
	// run on this machine has removed for that are known without it.
	Rejoining []string
	// RenewalVars are variables for renew-certificates that say where certificates come from, each NAME=VALUE.
	RenewalVars []string
	// FindWorking returns the run that works on the cluster, also from another machine. It may be nil, and
	// is called only if members are missing, or if another machine has an unfinished run.
	FindWorking func(context.Context) *runs.Holder
	// ReadNotes returns the notes that runs have left on the hosts. It may be nil, and needs FindWorking.
	ReadNotes func(context.Context) []runs.Note
	// Outsider is the host from which the cluster was found, if that host has none of its members.
	Outsider string
	// HasHooks says that the inventory has hooks, which a run may have left unfinished.
	HasHooks bool
	// ReadTimers returns the timers that run playbooks on the cluster. It may be nil.
	ReadTimers func(context.Context) []facts.Timer
	// Remembered is for the first observation of Hosts instead of Look.At. Its hosts may answer with what the
	// command has read a moment ago. It may be nil.
	Remembered func(ctx context.Context, host string) (conn.Reader, error)
	// Recent lets the checks of many clusters share one reading of the state folder. It may be nil.
	Recent *RecentRuns
	facts.Naming
}

// Reading is a check between Begin and Finish.
type Reading struct {
	Facts facts.Facts

	look               engine.Look
	membersLook        engine.Look // with the detours on which the members have answered
	options            Options
	hosts              []*hostReader
	notes              []runs.Note
	witnesses          []world.Witness             // of all notes
	clientCertificates map[string]clientcert.Found // by host; nil unless the inventory takes them from the hosts
}

// Begin asks all members and hosts at once. The error is only for credentials that cannot be read.
func Begin(ctx context.Context, l engine.Look, endpoints []string, o Options) (*Reading, error) {
	g := &Reading{look: l, options: o, Facts: facts.Facts{
		Endpoints: endpoints, Client: l.Cluster, InventoryHosts: o.Hosts, Outsider: o.Outsider,
		Rejoining: o.Rejoining, RenewalVars: o.RenewalVars, Naming: o.Naming, Now: time.Now(), IsRepetition: o.Repetition > 0,
	}}
	f := &g.Facts
	first := l
	if o.Remembered != nil {
		first.At = o.Remembered
	}
	var all sync.WaitGroup
	all.Go(func() { g.readHosts(ctx, first) })
	if o.Backups != nil {
		all.Go(func() { f.Backups = o.Backups.listDestinations(ctx, l, f.IsRepetition) })
	}
	if o.ReadNotes != nil {
		all.Go(func() { g.readNotes(ctx) })
	}
	if o.ReadTimers != nil {
		all.Go(func() { f.Timers = o.ReadTimers(ctx) })
	}
	if from := clientcert.Of(l); from != nil {
		all.Go(func() { g.clientCertificates = from.ReadAll(ctx) })
	}
	findStrays := seekStrays(ctx, l, o.SpareHosts)
	var err error
	f.Examination, err = o.examine(ctx, l, endpoints)
	all.Wait()
	f.Strays = findStrays(f.Cluster)
	if err != nil {
		return nil, err
	}
	if near, ok := findDetours(l, f.Cluster, g.hosts); ok {
		l = near
		f.Examination, err = o.examine(ctx, l, endpoints)
		if err != nil {
			return nil, err
		}
	}
	f.Strays = append(f.Strays, findSecondClusters(ctx, l, f.Cluster, o.Hosts)...)
	g.readInstances(ctx, l)
	g.readRivals(ctx, l)
	g.membersLook = l
	g.completeHashes(ctx)
	if o.Backups != nil {
		f.Sources = o.Backups.listSources(ctx, l, f)
	}
	nothingAnswers := !f.Cluster.Known && !f.Cluster.Refused && f.Cluster.ID == ""
	if nothingAnswers {
		g.followMove(ctx)
	}
	return g, nil
}

// Finish completes the Facts. The error is only for a client certificate that cannot be read.
func (g *Reading) Finish(ctx context.Context, focus facts.Focus) error {
	f, l, o := &g.Facts, g.look, g.options
	var all sync.WaitGroup
	var working *runs.Holder
	b := f.Cluster.Budget()
	lacksMembers := !b.Known || b.Healthy < max(len(f.Hosts), b.Voters+b.Learners)
	mayBeBusy := lacksMembers || slices.ContainsFunc(g.notes, runs.Note.IsUnfinished)
	if mayBeBusy && o.FindWorking != nil {
		all.Go(func() { working = o.FindWorking(ctx) })
	}
	mayNeedSpare := len(f.Cluster.Members) == 2 || slices.ContainsFunc(f.Hosts, func(h *facts.Host) bool { return !h.WasRead() })
	if mayNeedSpare {
		all.Go(func() { f.LostSpares = findLostSpares(ctx, l, o.SpareHosts) })
	}
	if f.HasQuorum() {
		surveyed := f.Cluster
		all.Go(func() { f.LiveV2Keys = g.countV2Keys(ctx, surveyed) })
	} else {
		for _, h := range g.hosts {
			all.Go(func() { h.readActivity(ctx, l) })
		}
	}
	g.noteIneffective()
	g.examineHosts(ctx, focus)
	g.readWALEnds(ctx)
	g.examineUnconfigured(ctx)
	g.readFailedRestarts(ctx)
	hideSetupValues(f.Hosts)
	tryData(ctx, l, g.hosts, o.TrialTime)
	breakTie(f.Examination, f.Hosts, func(m world.Member, revision int64) (uint32, error) {
		return examine.SumKeys(ctx, l, m.Endpoint, revision)
	})
	g.compareKeys(ctx)
	all.Wait()
	if err := g.readClientCertificates(); err != nil {
		return err
	}
	g.compareCertificates()
	f.OpenURLs = listOpenURLs(f)
	if o.HasHooks && l.StateDir != "" && o.Recent.mayHave(l.Cluster.Name) {
		f.LeftHooks = runs.ListLeftHooks(l.StateDir, l.Cluster.Name)
	}
	f.Runs = readRuns(l, f.Hosts, working, o.Recent)
	g.refreshNotes(ctx, working)
	addNotes(f, g.notes)
	f.Witnesses = g.witnesses
	if l.StateDir != "" {
		g.noteDamagedJournals()
	}
	g.readLeftovers(ctx, lacksMembers)
	return nil
}

func (o Options) examine(ctx context.Context, l engine.Look, endpoints []string) (examine.Examination, error) {
	if o.Hash && o.IsUrgent {
		return examine.ExamineUrgently(ctx, l, endpoints)
	}
	return examine.Examine(ctx, l, endpoints, o.Hash)
}
