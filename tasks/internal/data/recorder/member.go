package recorder

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// requestTimeout is short, because another member can take over.
const requestTimeout = 3 * time.Second

// member is the member that is watched. Its methods may be called by several goroutines.
type member struct {
	world.Member
	session *examine.Session
}

// chooseMember prefers a follower, so that the watch costs the leader nothing, and not the member that has just failed.
func chooseMember(s *examine.Session, avoided string) (member, error) {
	usable := rankMembers(s, avoided)
	if len(usable) == 0 {
		return member{}, errors.New("no member is healthy")
	}
	return usable[0], nil
}

// rankMembers returns the healthy voters: the followers, then the leader, and then the one with the ID avoided.
func rankMembers(s *examine.Session, avoided string) (usable []member) {
	for _, m := range s.Cluster.Members {
		if m.Health == world.Healthy && !m.Learner && m.Endpoint != "" {
			usable = append(usable, member{m, s})
		}
	}
	rank := func(m member) int {
		switch m.ID {
		case avoided:
			return 2
		case s.Cluster.Leader:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(usable, func(a, b member) int { return rank(a) - rank(b) })
	return usable
}

func (m member) send(ctx context.Context, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error {
	return m.session.SendTo(ctx, m.Endpoint, limit, send)
}

// count reads one key without a value at a revision; with zero, linearizably at the newest.
func (m member) count(ctx context.Context, revision int64) (header *pb.ResponseHeader, err error) {
	err = m.send(ctx, requestTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		answer, err := pb.NewKVClient(cc).Range(ctx, &pb.RangeRequest{Key: []byte{0}, CountOnly: true, Revision: revision, Serializable: revision > 0})
		header = answer.GetHeader()
		return err
	})
	return header, err
}

// readRevision returns a revision that includes all writes before the call.
func (m member) readRevision(ctx context.Context) (int64, error) {
	header, err := m.count(ctx, 0)
	if err != nil {
		return 0, err
	}
	return header.Revision, nil
}

// isServing reports whether the member answers a linearizable read.
func (m member) isServing(ctx context.Context) bool {
	_, err := m.readRevision(ctx)
	return err == nil
}

// checkCluster refuses the answer of another cluster to a watch. The session checks all other answers itself.
func (m member) checkCluster(header *pb.ResponseHeader) error {
	return binding.To(m.session.Cluster.ID).Check(m.Endpoint, fmt.Sprintf("%x", header.GetClusterId()))
}

// findOldest returns the first revision that the member has not compacted. known is one that it was before, and
// newest one that the member has.
func (m member) findOldest(ctx context.Context, known, newest int64) (oldest int64, err error) {
	isReadable := func(revision int64) bool {
		if err != nil {
			return true
		}
		_, refusal := m.count(ctx, revision)
		if errors.Is(refusal, rpctypes.ErrCompacted) {
			return false
		}
		err = refusal
		return true
	}
	known = max(known, 1)
	if known > newest || isReadable(known) {
		return known, err
	}
	oldest = known + int64(sort.Search(int(newest-known+1), func(i int) bool { return isReadable(known + int64(i)) }))
	if oldest > newest && err == nil { // it is compacted beyond newest, to a revision that the next call finds
		return known, errCompactedAhead
	}
	return oldest, err
}

var errCompactedAhead = errors.New("the cluster was compacted while its revisions were read")

// mayDropDeletions reports whether the member's etcd has the bugs etcd#18089 or etcd#19179.
func (m member) mayDropDeletions() bool {
	if releases.Minor(m.Version) == "3.4" {
		return !releases.IsAtLeast(m.Version, "3.4.36")
	}
	return !releases.IsAtLeast(m.Version, "3.5.18")
}

// readHash has the member read all its keys. The error is heavy.ErrLongPause if its clients would notice that.
func (m member) readHash(ctx context.Context, revision int64) (segment.Hash, error) {
	answer, err := m.session.Heavy().HashIfQuick(ctx, m.session.Cluster, m.Member, revision)
	if err != nil {
		return segment.Hash{}, err
	}
	return segment.Hash{Revision: revision, Compacted: answer.CompactRevision, Sum: int64(answer.Hash)}, nil
}

// readTTL returns the TTL that a lease was granted with; zero if it has ended.
func (m member) readTTL(ctx context.Context, id int64) (ttl int64, err error) {
	err = m.send(ctx, requestTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		answer, err := pb.NewLeaseClient(cc).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id})
		ttl = answer.GetGrantedTTL()
		return err
	})
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return 0, nil
	}
	return ttl, err
}

// readUsers returns a text that changes when users or roles do. Before etcd 3.5, it misses a new password, and the
// switch of authentication. The member's survey must be new: a member that runs 3.4 crashes at the request for the status.
func (m member) readUsers(ctx context.Context) (users string, err error) {
	err = m.send(ctx, 10*requestTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		auth := pb.NewAuthClient(cc)
		if !m.session.MayAskAuthStatus() {
			users, err = sumUsers(ctx, auth)
			return err
		}
		status, err := auth.AuthStatus(ctx, &pb.AuthStatusRequest{})
		users = fmt.Sprint("revision ", status.GetAuthRevision(), " ", status.GetEnabled())
		return err
	})
	return users, err
}

func sumUsers(ctx context.Context, auth pb.AuthClient) (string, error) {
	sum := sha256.New()
	users, err := auth.UserList(ctx, &pb.AuthUserListRequest{})
	if err != nil {
		return "", err
	}
	for _, name := range users.Users {
		user, err := auth.UserGet(ctx, &pb.AuthUserGetRequest{Name: name})
		if err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "user %q %q\n", name, user.Roles)
	}
	roles, err := auth.RoleList(ctx, &pb.AuthRoleListRequest{})
	if err != nil {
		return "", err
	}
	for _, name := range roles.Roles {
		role, err := auth.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: name})
		if err != nil {
			return "", err
		}
		role.Header = nil
		permissions, err := proto.Marshal(role)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "role %q %x\n", name, permissions)
	}
	return fmt.Sprintf("sum %.16x", sum.Sum(nil)), nil
}
