package recorder

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// mostBehind is how many revisions a watch may have to catch up with. For each thousand of them, the member reads
// them all again, and applies no write meanwhile.
const mostBehind = 20000

// errMoved ends a connection for a reason that is no failure, so the next one begins at once.
var errMoved = errors.New("the recording moves on")

// breach is the error of a watch that cannot continue its chain.
type breach struct {
	cause  segment.Cause
	detail string
}

func (b breach) Error() string { return b.cause.Describe() + ": " + b.detail }

// connectAndFollow records from one member, as long as that works. It calls onRecording whenever it has proved that it does.
func (r *recorder) connectAndFollow(ctx context.Context, onRecording func()) error {
	if !engine.Sleep(ctx, r.obstacle.pause(r.Pace.Probe)) {
		return ctx.Err()
	}
	l, release, err := r.Look(ctx)
	if err != nil {
		return err
	}
	defer release()
	m, err := r.findMember(ctx, l)
	if err != nil {
		return err
	}
	if err := r.checkNotRemoved(ctx, m.session.Cluster); err != nil {
		return err
	}
	asked := time.Now()
	newest, err := m.readRevision(ctx)
	if err != nil {
		return err
	}
	oldest, err := m.findOldest(ctx, 1, newest)
	if err != nil {
		return err
	}
	now := probe{at: asked, revision: newest, oldest: oldest}
	if r.breach == nil {
		r.breach = findBreach(r.spool.read(), m.session.Cluster.ID, now)
	}
	if r.breach != nil && r.breach.cause == segment.OtherHistory {
		return r.confirmLoss(m, *r.breach)
	}
	if r.breach != nil {
		if err := r.beginChain(m.session.Cluster.ID, now); err != nil {
			return err
		}
	}
	if m.ID != r.watched {
		r.watched = m.ID
		r.report(Detail, "recording cluster %s from %s, after revision %d", l.Cluster.Name, m.Label(), r.spool.read().Last)
	}
	err = r.follow(ctx, l, m, now, onRecording)
	if found, isBreach := errors.AsType[breach](err); isBreach {
		if found.cause == segment.OtherHistory {
			return r.confirmLoss(m, found)
		}
		r.breach = &found
		return errMoved
	}
	if !errors.Is(err, errMoved) {
		r.avoided = m.ID
	}
	return fmt.Errorf("watching %s: %w", m.Label(), err)
}

// confirmLoss is for a member that does not continue the recorded history. Its own data may be wrong, so the chain ends only
// when a quorum agrees, or no other member can be asked.
func (r *recorder) confirmLoss(m member, found breach) error {
	r.breach = nil
	r.diverged = lists.AppendNew(r.diverged, m.ID)
	hasQuorum := len(r.diverged) >= world.Quorum(m.session.Cluster.Budget().Voters)
	if hasQuorum || len(r.listUndiverged(m.session)) == 0 {
		r.breach, r.diverged = &breach{segment.LostWrites, found.detail}, nil
	}
	return errMoved
}

// listUndiverged returns the members that may continue the recorded history, the best first.
func (r *recorder) listUndiverged(s *examine.Session) []member {
	return lists.Filter(rankMembers(s, r.avoided), func(m member) bool { return !slices.Contains(r.diverged, m.ID) })
}

// findMember also asks the members that were seen last, since the inventory's may all have been replaced.
func (r *recorder) findMember(ctx context.Context, l engine.Look) (member, error) {
	session, err := examine.OpenSession(ctx, l)
	if err != nil && len(r.endpoints) > 0 && !slices.Equal(r.endpoints, l.Cluster.Endpoints) {
		l.Cluster.Endpoints = r.endpoints
		if known, failed := examine.OpenSession(ctx, l); failed == nil && known.Cluster.ID == r.spool.read().ClusterID {
			session, err = known, nil
		}
	}
	if err != nil {
		return member{}, err
	}
	r.endpoints = listEndpoints(session)
	r.backups.noteRelease(&session.Cluster)
	if undiverged := r.listUndiverged(session); len(undiverged) > 0 {
		return undiverged[0], nil
	}
	return chooseMember(session, r.avoided)
}

func listEndpoints(s *examine.Session) (all []string) {
	for _, m := range s.Cluster.Members {
		if m.Endpoint != "" {
			all = append(all, m.Endpoint)
		}
	}
	return all
}

// findBreach says why a chain cannot be continued with a cluster, as far as its revisions show; nil if it may be.
func findBreach(p position, clusterID string, now probe) *breach {
	switch {
	case p.ID == "":
		return &breach{cause: segment.Started}
	case p.ClusterID != clusterID:
		return &breach{segment.OtherCluster, fmt.Sprintf("it was %s, and is %s", p.ClusterID, clusterID)}
	case now.revision < p.Last:
		return &breach{segment.OtherHistory, fmt.Sprintf("its revision went back to %d", now.revision)}
	case now.oldest > p.Last:
		return &breach{segment.Compacted, fmt.Sprintf("the history now begins at revision %d", now.oldest)}
	case now.revision-p.Last > mostBehind:
		return &breach{segment.Behind, fmt.Sprintf("the cluster is at revision %d", now.revision)}
	}
	return nil
}

// beginChain begins at the cluster's present revision. The backup that the chain needs is taken afterwards, so its
// revision is within the chain, and nothing has to catch up.
func (r *recorder) beginChain(clusterID string, now probe) error {
	before, began := r.spool.read(), r.clock.at(now.at)
	var id [4]byte
	rand.Read(id[:])
	chain := segment.Chain{ClusterID: clusterID, ID: fmt.Sprintf("%x", id), Cause: r.breach.cause}
	err := r.spool.update(nil, func(p *position) { *p = position{Chain: chain, Last: now.revision, Until: began, Seen: began} })
	if err != nil {
		return err
	}
	if before.ID != "" {
		r.report(Problem, "the recording has a gap after revision %d of %s, because %v. It continues at revision %d, with a new backup",
			before.Last, before.Seen.Format(time.RFC3339), r.breach, now.revision)
	}
	r.breach, r.obstacle = nil, obstacle{}
	return nil
}
