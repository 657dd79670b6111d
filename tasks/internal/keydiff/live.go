package keydiff

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
)

// Session sends requests with the inventory's credentials; see etcd.Session.
type Session interface {
	SendTo(ctx context.Context, endpoint string, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error
	AddLogin(ctx context.Context, cc *grpc.ClientConn) context.Context
}

// CompareMembers is Compare for two members that have answered a survey.
func CompareMembers(ctx context.Context, s Session, suspect, kept world.Member) Difference {
	return Compare(ctx, live{s, suspect}, live{s, kept})
}

const (
	pageTimeout  = time.Minute
	watchTimeout = time.Hour
	mostBytes    = 64 << 20 // of one answer of a watch
)

type live struct {
	session Session
	member  world.Member
}

func (m live) readRange(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (page *pb.RangeResponse, err error) {
	err = m.session.SendTo(ctx, m.member.Endpoint, pageTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		page, err = pb.NewKVClient(cc).Range(ctx, q, options...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return page, heavy.CheckSender(m.member, page.Header)
}

func (m live) ReadRevision(ctx context.Context) (int64, error) {
	page, err := m.readRange(ctx, &pb.RangeRequest{Key: []byte(heavy.EveryKey), CountOnly: true})
	return page.GetHeader().GetRevision(), err
}

func (m live) ReadOldest(ctx context.Context) (oldest int64, err error) {
	_, err = m.readRange(ctx, &pb.RangeRequest{Key: []byte(heavy.EveryKey), CountOnly: true, Revision: 1})
	if !errors.Is(err, rpctypes.ErrCompacted) {
		return 1, err
	}
	err = m.watch(ctx, 1, func(answer *pb.WatchResponse) bool {
		oldest = answer.CompactRevision
		return oldest == 0
	})
	return oldest, err
}

func (m live) ReadKeys(ctx context.Context, revision int64) iter.Seq2[*mvccpb.KeyValue, error] {
	return heavy.ReadKeys(ctx, m.readRange, []byte(heavy.EveryKey), []byte(heavy.EveryKey), revision)
}

func (m live) ReadChanges(ctx context.Context, first, last int64) iter.Seq2[*mvccpb.Event, error] {
	return keyset.Stream(func(yield func(*mvccpb.Event) bool) error {
		var reached int64
		return m.watch(ctx, first, func(answer *pb.WatchResponse) bool {
			for _, e := range answer.Events {
				reached = e.Kv.ModRevision
				if reached > last || !yield(e) {
					return false
				}
			}
			return reached < last || answer.Fragment
		})
	})
}

// watch watches all keys from a revision on, for as long as receive returns true.
func (m live) watch(ctx context.Context, first int64, receive func(*pb.WatchResponse) bool) error {
	create := &pb.WatchCreateRequest{Key: []byte(heavy.EveryKey), RangeEnd: []byte(heavy.EveryKey), StartRevision: first, Fragment: true}
	hasBegun := false
	return m.session.SendTo(ctx, m.member.Endpoint, watchTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		if hasBegun { // a second connection would repeat the changes
			return fmt.Errorf("the connection to %s was lost", m.member.Label())
		}
		ctx, cancel := context.WithCancel(m.session.AddLogin(ctx, cc))
		defer cancel()
		stream, err := pb.NewWatchClient(cc).Watch(ctx, grpc.MaxCallRecvMsgSize(mostBytes))
		if err != nil {
			return err
		}
		if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
			return err
		}
		for {
			answer, err := stream.Recv()
			if err != nil {
				return err
			}
			hasBegun = true
			if err := heavy.CheckSender(m.member, answer.Header); err != nil {
				return err
			}
			switch {
			case !receive(answer):
				return nil
			case answer.CompactRevision > 0:
				return rpctypes.ErrGRPCCompacted
			case answer.Canceled:
				return fmt.Errorf("%s does not send its history: %s", m.member.Label(), answer.CancelReason)
			}
		}
	})
}
