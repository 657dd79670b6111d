package systemd

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// A new member proposes its name to the cluster, and is ready when it has applied that entry. If the
// leader sends a snapshot that already contains the entry, the member never applies it. It then has all
// data, but serves nobody until it proposes again, seven seconds later (publishV3 in etcd's
// etcdserver/server.go). A restart ends that wait.
//
// The restart is safe because the member began without data and is a learner: it has no vote and no
// clients, so no hook is due. Once it has applied the snapshot, etcd has synced database and WAL. The
// restart is one job of systemd, so it survives a kill, and if it fails, the rescue removes the learner.
// There is no restart if etcd logs elsewhere or above info, with systemd before 232, under kubeadm, or
// in provision-member. The member then becomes ready by itself.

const (
	// restartWithin is how long after its start a member is still restarted. A second start takes at most
	// as long as the first one has taken, so later there is nothing to gain.
	restartWithin = 3 * time.Second

	// readyWithin is how long a member takes from its snapshot to being ready, if it does not wait.
	readyWithin = 50 * time.Millisecond

	// startLines is more than etcd logs until it is ready.
	startLines = 300
)

// restartsFrom is the oldest version of each release that is known to start well right after it has
// applied a snapshot. The first versions of 3.5 could record a wrong index then, and not start again.
var restartsFrom = map[string]string{"3.4": "3.4.23", "3.5": "3.5.16", "3.6": "3.6.0", "3.7": "3.7.0"}

// joins reports whether the task starts a member without data that joins a cluster, and waits for it.
func (s unitState) joins(a unitArgs) bool {
	hasNoData := s.Data.Known && !s.Data.Present
	isNewMember := s.Member && s.Initial == "existing" && hasNoData
	return isNewMember && a.waits() && !etcdunit.TraitsOf(a.Unit).IsSlowToRestart
}

// startJoining calls start, which waits until the unit is active. If the new member is a learner that
// only waits to propose its name again, it is restarted, once.
func startJoining(ctx context.Context, h engine.Hands, a unitArgs, s unitState, start func(context.Context, conn.Host, bool) error) error {
	waiting, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()
	watching, stopWatching := context.WithTimeout(ctx, restartWithin)
	defer stopWatching()
	started := make(chan error, 1)
	go func() {
		err := start(waiting, h.Host, true)
		if err != nil || s.Notifies { // else an active unit says nothing about its member
			stopWatching()
		}
		started <- err
	}()
	// A read that is broken off costs the connection a shell, so it is left to end by itself.
	found := make(chan bool, 1)
	go func() { found <- watchJoining(ctx, watching.Done(), h.Host, a.Unit, s) }()
	select {
	case <-watching.Done():
		return <-started
	case waits := <-found:
		if !waits {
			return <-started
		}
	}
	stopWaiting()
	if err := <-started; err == nil && s.Notifies {
		return nil
	}
	h.Say("the learner has its data, but etcd would wait for seconds before it serves; restarting it")
	return a.runner().Restart(ctx, h.Host, true)
}

// watchJoining follows the journal of a start, and reports whether a restart is safe and ends a wait. It
// returns false when end is closed, and whenever it cannot tell: the member then becomes ready by itself.
func watchJoining(ctx context.Context, end <-chan struct{}, host conn.Reader, unit string, before unitState) bool {
	begun, invocation, waited := time.Now(), "", false
	for {
		select {
		case <-end:
			return false
		case <-time.After(readyWithin):
		}
		if invocation == "" {
			u, err := host.Unit(ctx, unit)
			if err != nil {
				return false
			}
			if u.InvocationID == "" || u.InvocationID == before.Invocation {
				continue
			}
			invocation = u.InvocationID
		}
		entries, err := host.Journal(ctx, conn.JournalQuery{Unit: unit, Lines: startLines})
		j := readJoining(entries, invocation)
		switch {
		case err != nil, j.isOver():
			return false
		case j.version == "" && !before.Notifies && time.Since(begun) > steadyFor:
			return false // it logs elsewhere
		case j.waits() && waited:
			return true
		}
		waited = j.waits()
	}
}

// joining is how far a new member has come.
type joining struct {
	version  string // of etcd; "" if it has logged none
	learner  bool   // in the latest membership that it knows
	snapshot bool   // it has written one to disk, and applied it
	ready    bool
	replaced bool // systemd has started another process since
}

// The lines of etcd's log that show it, with zap and with the default logger of 3.4.
var (
	versionLine    = lazyregexp.New(`(?:"local-server-version":"|etcd Version: )(\d+\.\d+\.\d+)`)
	membershipLine = lazyregexp.New(`([0-9a-f]+) switched to configuration voters=\([0-9a-f ]*\)(?: learners=\(([0-9a-f ]*)\))?`)
	snapshotLine   = lazyregexp.New(`"msg":"applied snapshot"|finished applying incoming snapshot`)
	readyLine      = lazyregexp.New(`"msg":"published local member|published \{Name:`)
)

// readJoining reads the lines of one start.
func readJoining(entries []conn.JournalEntry, invocation string) (j joining) {
	first := firstEntry(entries, invocation)
	if first < 0 {
		return j
	}
	for _, e := range entries[first:] {
		if found := versionLine.FindStringSubmatch(e.Message); found != nil {
			j.version = found[1]
		}
		if found := membershipLine.FindStringSubmatch(e.Message); found != nil {
			own, err := strconv.ParseUint(found[1], 16, 64)
			learners := strings.Fields(found[2]) // decimal before 3.7
			j.learner = err == nil && (slices.Contains(learners, found[1]) || slices.Contains(learners, strconv.FormatUint(own, 10)))
		}
		j.snapshot = j.snapshot || snapshotLine.MatchString(e.Message)
		j.ready = j.ready || readyLine.MatchString(e.Message)
		j.replaced = j.replaced || e.Invocation != invocation
	}
	return j
}

// mayRestart reports whether this version of etcd starts well right after a snapshot.
func (j joining) mayRestart() bool {
	from := restartsFrom[releases.Minor(j.version)]
	return from != "" && !releases.IsBefore(j.version, from)
}

// isOver reports whether the member is not going to be restarted, whatever it logs next.
func (j joining) isOver() bool {
	isUnsafeVersion := j.version != "" && !j.mayRestart()
	joinedAsVoter := j.snapshot && !j.learner
	return j.ready || j.replaced || isUnsafeVersion || joinedAsVoter
}

// waits reports whether the member is a learner that has its data, is not ready, and may be restarted.
func (j joining) waits() bool { return j.snapshot && j.mayRestart() && !j.isOver() }
