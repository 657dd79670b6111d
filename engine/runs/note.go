package runs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Note is what the hosts know of a run, which may be that of another machine.
type Note = lease.Note

// Takeover names the run that has taken another run over.
type Takeover = history.Takeover

// ReadNotes returns the notes that runs have left on the hosts of the members of p, newest first. It takes one round
// trip, and changes no host. A missing note proves nothing: its hosts may be down, or an older release has made the run.
// It uses env.Lease, and marks the runs of env.StateDir that were taken over: see Record.TakenOverBy.
func ReadNotes(ctx context.Context, p *engine.Program, env Env) []Note {
	notes := lease.ReadNotes(ctx, env.Lease, p, env.Identity)
	rememberTakeovers(env.StateDir, notes)
	return notes
}

// runNotes is a process's part in the notes on the hosts.
type runNotes struct {
	mu    sync.Mutex      // held while the hosts are asked, so that no round of a parallel task precedes the note
	book  *lease.Notebook // nil without a run lock on the hosts
	own   *Note           // as this process has written it; nil before that
	taken []string        // the runs whose takeover this process has written

	intent *lease.Intent // nil without a plan
}

// openNotes begins to read the notes. The run has the lock, so no other run can take it over afterwards.
func (r *runner) openNotes(ctx context.Context) {
	r.notes.mu.Lock()
	go func() {
		defer r.notes.mu.Unlock()
		r.notes.book = lease.OpenNotebook(ctx, r.env.Lease, r.program.Cluster)
	}()
}

// listNotes waits for the notes that openNotes reads.
func (r *runner) listNotes() []Note {
	r.notes.mu.Lock()
	defer r.notes.mu.Unlock()
	return r.notes.book.List()
}

// keepsNote reports whether this process writes the run's note. The hooks of a run that has ended or was taken over
// leave the note as it is. The caller holds r.notes.mu.
func (r *runner) keepsNote() bool {
	return r.notes.book != nil && r.state.End == nil && r.outside.TakenOverBy == nil
}

// leaveNote tells the hosts, before a change, that the run is unfinished and which runs it takes over. Only news
// costs a round trip.
func (r *runner) leaveNote(ctx context.Context, takesOver []string) {
	n := &r.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	takesOver = lists.Without(takesOver, n.taken...)
	hasNews := n.own == nil || len(takesOver) > 0
	if !r.keepsNote() || !hasNews {
		return
	}
	n.own = new(r.describeRun())
	n.taken = append(n.taken, takesOver...)
	by := &Takeover{RunID: n.own.RunID, User: n.own.User, Machine: n.own.Machine, Playbook: n.own.Playbook, At: r.env.now().UTC()}
	err := n.book.Write(ctx, *n.own, lists.Map(takesOver, func(id string) Note { return Note{RunID: id, TakenOverBy: by} })...)
	if err == nil {
		rememberTakeovers(r.env.StateDir, n.book.List())
		for _, id := range takesOver {
			r.emit(Event{Kind: Finding, Message: "This run takes over run " + id + ", which can no longer be resumed."})
		}
		return
	}
	if ctx.Err() != nil || errors.Is(err, conn.ErrUnsupported) {
		return
	}
	detail := "No host could store the note about this run: " + prose.OneLine(err.Error()) + ". The run continues, but other machines will not know of it."
	for _, id := range takesOver {
		detail += " Tell the operator of run " + id + " neither to resume nor to abort that run."
	}
	r.warn(engine.Diagnostic{Severity: engine.Warning, Summary: "Run note not written", Detail: detail})
}

// endNote tells the hosts that the run has ended, if they know of it. end is a value of Note.End.
func (r *runner) endNote(ctx context.Context, end string) {
	n := &r.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	_, isKnown := findNote(n.book.List(), r.env.Identity.ID)
	mayBeOnAbsentHost := readState(r, (*history.State).WasAnySent)
	hasNote := n.own != nil || isKnown || mayBeOnAbsentHost
	if !r.keepsNote() || !hasNote {
		return
	}
	own := r.describeRun()
	own.End = end
	_ = n.book.Write(context.WithoutCancel(ctx), own) // the outcome of the run does not depend on its note
}

// endNoteAfterFailure ends the note of a run that has stopped without leaving anything for others to finish.
func (r *runner) endNoteAfterFailure(ctx context.Context) {
	switch {
	case lease.Lost(r.env.Lease) != nil:
	case r.state.WayBack.State == history.WayBackDone:
		r.endNote(ctx, lease.RolledBack)
	case r.leavesNoChange():
		r.endNote(ctx, lease.Undone)
	}
}

// leavesNoChange reports whether the run has changed nothing, or rescues have followed all its changes. A rescue need
// not undo everything, so the cluster must then also have as many voters as before, all of them healthy.
func (r *runner) leavesNoChange() bool {
	own, hasNote := findNote(r.listNotes(), r.env.Identity.ID)
	if !hasNote {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	hasChanged, mayRemain := r.state.SumUpChanges(func(name string) bool {
		return slices.ContainsFunc(r.env.Types, func(t *engine.Type) bool { return t.Name == name && t.Independent })
	})
	b := r.world.Cluster.Budget()
	isAsBefore := b.Voters == len(own.Voters) && b.Healthy == b.Voters && b.Learners == 0
	isRescueComplete := len(r.state.ListFailedCleanup())+len(r.state.ListSpared()) == 0 && !r.state.IsRescuing()
	return !hasChanged || (!mayRemain && isRescueComplete && isAsBefore)
}

func findNote(notes []Note, runID string) (Note, bool) {
	i := slices.IndexFunc(notes, func(n Note) bool { return n.RunID == runID })
	if i < 0 {
		return Note{}, false
	}
	return notes[i], true
}

// describeRun returns the unfinished note of this process. The caller holds r.notes.mu.
func (r *runner) describeRun() Note {
	if r.notes.own != nil {
		return *r.notes.own
	}
	n, isKnown := findNote(r.notes.book.List(), r.env.Identity.ID)
	if !isKnown || n.Playbook == "" {
		n = r.describeJob()
	}
	n.Machine, _ = os.Hostname() // without it the other fields are enough
	n.User = r.by
	n.Process = r.state.ProcessCount
	n.End, n.TakenOverBy = "", nil
	return n
}

// describeJob returns the part of the note that stays when the run is resumed. Of the values of variables, it has
// only names of hosts and true, so that it cannot have a secret.
func (r *runner) describeJob() Note {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.program
	n := Note{
		RunID: r.env.Identity.ID, Playbook: p.Name, Started: r.began.UTC(), Job: digestJob(p), HostVars: map[string][]string{},
		ClusterID: cmp.Or(r.state.Began, r.world.Cluster.ID), HasHooks: len(p.Hooks) > 0, Intent: r.notes.intent,
		HasSiteSteps: len(p.Changes) > 0 || strings.HasSuffix(r.state.Head.Invocation.Playbook, ".hcl"),
	}
	for _, in := range p.Inputs {
		if in.Sensitive || in.Value.ContainsMarked() {
			continue
		}
		if in.Value.RawEquals(cty.True) {
			n.TrueVars = append(n.TrueVars, in.Name)
		}
		if hosts := keepHosts(p, evaluate.ListKnownTexts(history.NameHosts(in.Value))); len(hosts) > 0 {
			n.HostVars[in.Name] = hosts
			n.Members = append(n.Members, hosts...)
		}
	}
	for _, e := range r.planned {
		if e.Needed && e.Place == engine.InPhase && (e.Effect == engine.Change || e.Effect == engine.Destroy) {
			n.Members = append(n.Members, e.Host)
		}
	}
	n.Members = keepHosts(p, lists.Union(n.Members))
	for _, h := range p.Hosts {
		isVoter := slices.ContainsFunc(r.world.Cluster.Members, func(m world.Member) bool {
			return !m.Learner && world.SharesAddress(m.PeerURLs, h.Member.PeerURLs)
		})
		if isVoter && !r.state.WasAnySent() { // else an earlier process may have changed the voters
			n.Voters = append(n.Voters, h.Name)
		}
	}
	return n
}

// keepHosts returns those of the texts that are names of hosts in the inventory.
func keepHosts(p *engine.Program, texts []string) []string {
	return lists.Filter(texts, func(text string) bool {
		return slices.ContainsFunc(p.Hosts, func(h engine.HostSpec) bool { return h.Name == text })
	})
}

// digestJob returns Note.Job, which is equal if the same command is typed on two machines.
func digestJob(p *engine.Program) string {
	var given []string
	for _, in := range p.Inputs {
		isSecret := in.Sensitive || in.Value.ContainsMarked()
		if in.Source != "default" && !in.IsTimeout && !isSecret {
			given = append(given, in.Name+"="+history.NameHosts(in.Value).GoString())
		}
	}
	slices.Sort(given)
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q", p.Name, given)))
}
