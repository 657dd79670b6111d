// Package runnote keeps a run's note on the hosts, from which other machines learn of the run. It knows what the note
// says, and when it is written. Package lease stores notes. It must not know how tasks are run.
//
// Writing a note is best effort, because a full disk is a common reason for a repair.
package runnote

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Run is what a Keeper needs of its run.
type Run struct {
	ID       string
	User     string // who runs this process
	Began    time.Time
	StateDir string
	Cluster  engine.Cluster
	Lease    *lease.Lease

	Now      func() time.Time
	Describe func() lease.Note // see the function Describe
	// Witness returns Note.Witness. Before the end, it returns only a cluster that the run has made.
	Witness func(isEnd bool) *world.Witness
	Say     func(sentence string)
	Warn    func(engine.Diagnostic)
}

// Keeper is one process's part in the notes. The rounds of a parallel task may share it.
type Keeper struct {
	run Run

	mu       sync.Mutex      // held while the hosts are asked, so that no round of a parallel task precedes the note
	book     *lease.Notebook // nil without a run lock on the hosts
	own      *lease.Note     // as this process has written it; nil before that
	taken    []string        // the runs whose takeover this process has written
	isFrozen bool
}

// Open begins to read the notes. The run has the lock, so no other run can take it over afterwards.
func Open(ctx context.Context, run Run) *Keeper {
	k := &Keeper{run: run}
	k.mu.Lock()
	go func() {
		defer k.mu.Unlock()
		k.book = lease.OpenNotebook(ctx, run.Lease, run.Cluster)
	}()
	return k
}

// List returns one note for each run, newest first.
func (k *Keeper) List() []lease.Note {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.book.List()
}

// WhyUnread returns an error if the notes could be read on no host.
func (k *Keeper) WhyUnread() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.book.WhyUnread()
}

// Freeze makes this process leave the notes as they are. That is for a run that has ended or was taken over.
func (k *Keeper) Freeze() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.isFrozen = true
}

func (k *Keeper) mayWrite() bool { return k.book != nil && !k.isFrozen }

// BeforeTakeover calls prepare if Leave would take over one of these runs. No note is written meanwhile.
func (k *Keeper) BeforeTakeover(ids []string, prepare func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.book != nil && len(lists.Without(ids, k.taken...)) > 0 {
		prepare()
	}
}

// Leave tells the hosts, before a change, that the run is unfinished and which runs it takes over. Only news costs a
// round trip.
func (k *Keeper) Leave(ctx context.Context, takesOver []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	takesOver = lists.Without(takesOver, k.taken...)
	made := k.run.Witness(false)
	hasNews := k.own == nil || len(takesOver) > 0 || (made != nil && k.own.Witness == nil)
	if !k.mayWrite() || !hasNews {
		return
	}
	own := k.describeUnfinished()
	own.Witness = cmp.Or(made, own.Witness)
	k.own, k.taken = &own, append(k.taken, takesOver...)
	by := &history.Takeover{RunID: own.RunID, User: own.User, Machine: own.Machine, Playbook: own.Playbook, At: k.run.Now().UTC()}
	takeovers := lists.Map(takesOver, func(id string) lease.Note { return lease.Note{RunID: id, TakenOverBy: by} })
	err := k.book.Write(ctx, own, append(takeovers, listMissedEnds(k.run.StateDir, k.book.List())...)...)
	if err == nil {
		RememberTakeovers(k.run.StateDir, k.book.List())
		for _, id := range takesOver {
			k.run.Say("This run takes over run " + id + ", which can no longer be resumed. If that run has left data on the hosts, remove it later with " + advice.Inline("purge", id) + ".")
		}
		return
	}
	if ctx.Err() != nil || errors.Is(err, conn.ErrUnsupported) {
		return
	}
	var detail strings.Builder
	detail.WriteString("No host could store the note about this run: " + prose.OneLine(err.Error()) + ". The run continues, but other machines will not know of it.")
	for _, id := range takesOver {
		detail.WriteString(" Tell the operator of run " + id + " neither to resume nor to abort that run.")
	}
	k.run.Warn(engine.Diagnostic{Severity: engine.Warning, Summary: "Run note not written", Detail: detail.String()})
}

// listMissedEnds returns the ends of the runs that the state directory has as closed, and the hosts as unfinished. A run
// with a damaged run journal is closed without the hosts, and the hosts may be down at the end of any run.
func listMissedEnds(stateDir string, notes []lease.Note) (ended []lease.Note) {
	if stateDir == "" {
		return nil
	}
	for _, n := range lists.Filter(notes, lease.Note.IsUnfinished) {
		record, err := history.ReadBriefly(stateDir, n.RunID)
		if err != nil {
			continue // the run of another machine
		}
		wasContinuedElsewhere := n.Process > len(record.Processes)
		if isClosed(record) && !wasContinuedElsewhere {
			n.End = string(record.State)
			ended = append(ended, n)
		}
	}
	return ended
}

func isClosed(r *history.Record) bool {
	return r.State == history.RunOK || r.State == history.RunAborted
}

// End tells the hosts that the run has ended, if they may know of it. end is a value of lease.Note.End.
// hasEarlierChanges says that an earlier process may have left a note on a host that does not answer now.
func (k *Keeper) End(ctx context.Context, end string, hasEarlierChanges bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, isKnown := Find(k.book.List(), k.run.ID)
	hasNote := k.own != nil || isKnown || hasEarlierChanges
	if !k.mayWrite() || !hasNote {
		return
	}
	own := k.describeUnfinished()
	own.End, own.Witness = end, cmp.Or(k.run.Witness(true), own.Witness)
	_ = k.book.Write(context.WithoutCancel(ctx), own) // the outcome of the run does not depend on its note
}

// CheckNotRemoved refuses the first change of a run if a recovery has removed the members that serve. A restore may
// replace them, since it asks before it gives up any data.
func (k *Keeper) CheckNotRemoved(live world.Cluster) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := live.CheckNotRemoved(lease.ListWitnesses(k.book.List()))
	if err == nil || k.own != nil {
		return nil
	}
	if in := k.run.Describe().Intent; in != nil && in.Restores {
		return nil
	}
	return err
}

// describeUnfinished returns the note of this process. What an earlier process has noted about the job stays.
func (k *Keeper) describeUnfinished() lease.Note {
	if k.own != nil {
		return *k.own
	}
	present := k.run.Describe()
	n, isKnown := Find(k.book.List(), k.run.ID)
	if !isKnown || n.Playbook == "" {
		n = present
		n.RunID, n.Started = k.run.ID, k.run.Began.UTC()
	}
	n.Machine, _ = os.Hostname() // without it the other fields are enough
	n.User, n.Process = k.run.User, present.Process
	n.End, n.TakenOverBy = "", nil
	return n
}
