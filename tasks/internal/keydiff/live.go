package keydiff

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine/world"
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
	firstPage    = 16     // keys
	largestPage  = 16_384 // keys
	usualBytes   = 4 << 20
	mostBytes    = 64 << 20 // of one answer
	everyKey     = "\x00"   // as both ends of a range
)

type live struct {
	session Session
	member  world.Member
}

// checkSender refuses the answer of another member, as from behind a load balancer. It would hide the difference.
func (m live) checkSender(h *pb.ResponseHeader) error {
	if strconv.FormatUint(h.GetMemberId(), 16) != m.member.ID {
		return fmt.Errorf("another member than %s answers at %s", m.member.Label(), m.member.Endpoint)
	}
	return nil
}

func (m live) readRange(ctx context.Context, q *pb.RangeRequest) (page *pb.RangeResponse, err error) {
	err = m.session.SendTo(ctx, m.member.Endpoint, pageTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		page, err = pb.NewKVClient(cc).Range(ctx, q, grpc.MaxCallRecvMsgSize(mostBytes))
		return err
	})
	if err != nil {
		return nil, err
	}
	return page, m.checkSender(page.Header)
}

func (m live) ReadRevision(ctx context.Context) (int64, error) {
	page, err := m.readRange(ctx, &pb.RangeRequest{Key: []byte(everyKey), CountOnly: true})
	return page.GetHeader().GetRevision(), err
}

func (m live) ReadOldest(ctx context.Context) (oldest int64, err error) {
	_, err = m.readRange(ctx, &pb.RangeRequest{Key: []byte(everyKey), CountOnly: true, Revision: 1})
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
	return keyset.Stream(func(yield func(*mvccpb.KeyValue) bool) error {
		q := &pb.RangeRequest{Key: []byte(everyKey), RangeEnd: []byte(everyKey), Revision: revision, Limit: firstPage, Serializable: true}
		for {
			page, err := m.readRange(ctx, q)
			if status.Code(err) == codes.ResourceExhausted && q.Limit > 1 {
				q.Limit = max(q.Limit/16, 1)
				continue
			}
			if err != nil {
				return err
			}
			var bytes int64
			for _, kv := range page.Kvs {
				if !yield(kv) {
					return nil
				}
				bytes += int64(len(kv.Key) + len(kv.Value))
				q.Key = []byte(string(kv.Key) + "\x00")
			}
			if !page.More {
				return nil
			}
			fitting := 1 + q.Limit*usualBytes/max(bytes, 1)
			q.Limit = min(fitting, 4*q.Limit, largestPage)
		}
	})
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
	create := &pb.WatchCreateRequest{Key: []byte(everyKey), RangeEnd: []byte(everyKey), StartRevision: first, Fragment: true}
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
			if err := m.checkSender(answer.Header); err != nil {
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
