// Package wording writes the sentences and command lines of a diagnosis. It returns only texts, so nothing here can
// change what repair does. It must not know package recovery, or how facts are read.
//
// Begin reading at Describe.
package wording

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

// Writer words one diagnosis.
type Writer struct{ *diagnose.Diagnosis }

// New returns the Writer for a diagnosis.
func New(d *diagnose.Diagnosis) Writer { return Writer{d} }

// Text is what a person reads about a finding.
type Text struct {
	Cause, Cure string
	Progress    string // also the end of Cause
	Clues       []string
	Commands    []string
	Reasons     []string
}

func say(cause, cure string, commands ...string) *Text {
	return &Text{Cause: cause, Cure: cure, Commands: commands}
}

// Describe words a finding. Its problem gives the cause and the usual cure, and the other fields amend these.
func (w Writer) Describe(f *diagnose.Finding) Text {
	t := cmp.Or(w.clusterProblem(f), w.identityProblem(f), w.memberProblem(f), w.dataProblem(f), w.hostProblem(f), w.tlsProblem(f), w.speedProblem(f), w.paceProblem(f), usageProblem(f), neighbourProblem(f), w.leftRunProblem(f), w.upkeepProblem(f))
	t.Cause += w.describeDivergence(f) + w.compareClusters(f) + describeConflicts(f) + w.describePeerFaults(f.PeerFaults) + describeNotRead(f.NotRead)
	t.Progress = w.describeProgress(f.Progress)
	t.Cause += when(t.Progress != "", " "+t.Progress)
	t.Cure = w.describeCure(f, t.Cure)
	if len(f.Doubts) > 0 {
		for _, o := range f.Doubts {
			t.Cause += fmt.Sprintf(" On %s, %s.", o.Host.Name, w.describeObstacle(o).Cause)
		}
		t.Cure = w.describeFixes(f.Doubts)
	}
	t.Cure += afterCure(f) + w.describeNameRenewal(f) + w.describeDelegation(f.Delegated) + w.describeSharedMachine(f)
	addAutoCompaction(t, f.Uncompacted)
	t.Clues = append(w.describeKeys(f), w.describeClues(f.Clues, f.Cure)...)
	t.Commands = append(w.listSalvageFirst(f), w.listCommands(f, t.Commands)...)
	for _, r := range f.Reasons {
		t.Reasons = append(t.Reasons, describeReason(r))
	}
	return *t
}

func describeReason(r diagnose.Reason) string {
	action := r.Action + when(len(r.On) > 0, " ("+strings.Join(r.On, ", ")+")")
	if !r.IsChosen {
		return "Why not " + action + ": " + r.Why + "."
	}
	return "Why " + action + ": " + r.Why + "." + when(r.WhyManual != "", " You have to decide, because "+r.WhyManual+".")
}

// Verdict is the state of the cluster in one line.
func (w Writer) Verdict() string {
	name := strings.TrimSpace("etcd " + w.Client.Name)
	if w.Client.Name == "etcd" {
		name = "etcd"
	}
	switch w.Status {
	case diagnose.RefusesAccess:
		return name + " refuses access to etcdplay, so its state is unknown."
	case diagnose.AnotherAnswers:
		return name + " does not answer at these endpoints, but another cluster does."
	case diagnose.SeveralAnswer:
		return name + " is more than one cluster."
	case diagnose.RunsNowhere:
		return name + " is down: etcd runs on none of its hosts."
	case diagnose.DoesNotAnswer:
		return name + " does not answer, so its state is unknown."
	}
	if verdict := w.speedVerdict(name); verdict != "" {
		return verdict
	}
	c, b := w.Cluster, w.Cluster.Budget()
	serving := lists.Count(c.Members, func(m world.Member) bool { return m.Health == world.Healthy })
	state := fmt.Sprintf("%d of %s", serving, countDoing(len(c.Members), "member", "serve"))
	switch {
	case !w.HasQuorum():
		return fmt.Sprintf("%s is down: %s, and writes need %d.", name, state, b.Quorum)
	case b.Tolerance() < 0:
		state += " requests from this machine, but the cluster has a quorum"
	case w.Tolerance != 0:
		state += fmt.Sprintf(", %d may fail", w.Tolerance)
	case len(c.Alarms) == 0: // else writes have stopped already
		state += "; the next failure stops all writes"
	}
	switch {
	case len(c.Alarms) > 0:
		return name + " refuses writes: " + state + "."
	case w.Level == diagnose.Critical:
		return name + " is at risk: " + state + "."
	case w.Level == diagnose.Warning:
		return name + " needs attention: " + state + "."
	}
	return name + " is healthy: " + state + "."
}
