package examine

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// DatabaseFacts is what a snapshot shows of a member that serves. A comparison with other members cannot show it if
// there are none, or if they have copied the damage.
type DatabaseFacts struct {
	MemberID string
	Missing  dbrows.Missing `json:",omitzero"`
	// Applied is the database's consistent index, and Committed is the raft index that the member reported afterwards.
	// Both are zero unless that was lower, which proves that the WAL has lost its end.
	Applied, Committed uint64
	Damage             string // why the snapshot could not be restored; "" if it could
	Unread             string // why it was not read although that was asked for
}

const (
	// snapshotTimeout is for a large database. A member that sends nothing is noticed earlier.
	snapshotTimeout = 30 * time.Minute
	// snapshotRate is the bytes per second that a member is expected to send at least. A snapshot that would not arrive
	// in time is not asked for, since it would only load the leader.
	snapshotRate = 12 << 20
)

// examineDatabase reads the leader's database, if that is wanted or small. The result is zero otherwise, and if a
// reading fails that nobody has asked for. It uses at most a third of the time that ctx has left. read has the
// databases that were read already, by member ID.
func examineDatabase(ctx context.Context, a *etcdclient.Cluster, c world.Cluster, isWanted bool, read map[string]*dbrows.Digest) DatabaseFacts {
	leader := c.Member(c.Leader)
	if leader == nil || leader.Health != world.Healthy || leader.Endpoint == "" {
		return DatabaseFacts{}
	}
	timeout := snapshotTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline) / 3
	}
	if !isWanted && read[leader.ID] == nil {
		if leader.InUse > littleData {
			return DatabaseFacts{}
		}
		timeout = min(timeout, littleTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	facts := DatabaseFacts{MemberID: leader.ID}
	s := &Session{Cluster: c, access: a}
	found, wasRead := read[leader.ID]
	var err error
	if !wasRead {
		found, err = readDatabase(ctx, s, *leader, timeout)
	}
	switch {
	case err != nil:
	case found.Damage == nil:
		facts.Missing = found.Report.Missing
		err = facts.compareIndexes(ctx, s, leader.Endpoint, found.Report.Applied)
	case found.Damage.Verdict == dbrows.Corrupt:
		facts.Damage = found.Damage.Reason
	default:
		err = found.Damage
	}
	if err != nil && isWanted {
		facts.Unread = err.Error()
	} else if err != nil && facts.Missing.Count == 0 {
		return DatabaseFacts{}
	}
	return facts
}

func readDatabase(ctx context.Context, s *Session, m world.Member, limit time.Duration) (*dbrows.Digest, error) {
	if m.Size > int64(limit.Seconds()*snapshotRate) {
		return nil, fmt.Errorf("it is large, so only %s takes the time", advice.Inline("check", "--hash"))
	}
	return s.Heavy().Examine(ctx, m)
}

// compareIndexes asks the member again only if its database seems to be ahead of the survey, as it is after any write.
func (d *DatabaseFacts) compareIndexes(ctx context.Context, s *Session, endpoint string, applied uint64) error {
	if applied <= s.Cluster.Member(d.MemberID).Applied {
		return nil
	}
	status, err := s.access.ReadStatus(ctx, endpoint)
	if err == nil && status.Leader != 0 && status.RaftIndex < applied {
		d.Applied, d.Committed = applied, status.RaftIndex
	}
	return err
}
