package keys

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// One transaction has etcd's default of max-txn-ops, and a third of its default of max-request-bytes.
const (
	batchKeys  = 128
	batchBytes = 512 << 10
)

// errNoRoom is in the error for a batch that could raise the alarm NOSPACE.
var errNoRoom = errors.New("no room below the quota")

// measureRequest returns about how many bytes the entry adds to a transaction.
func measureRequest(e entry) int { return 3*len(e.Name) + len(e.Value) }

// sendBatches gives all entries to send, in their order.
func sendBatches(entries iter.Seq2[entry, error], send func([]entry) error) error {
	var batch []entry
	size := 0
	for e, err := range entries {
		if err == nil && (len(batch) == batchKeys || size+measureRequest(e) > batchBytes) {
			err = sendInParts(batch, send)
			batch, size = nil, 0
		}
		if err != nil {
			return err
		}
		batch, size = append(batch, e), size+measureRequest(e)
	}
	return sendInParts(batch, send)
}

// sendInParts halves a batch until etcd's limits allow it, or until it is the one key that etcd refuses.
func sendInParts(batch []entry, send func([]entry) error) error {
	if len(batch) == 0 {
		return nil
	}
	err := send(batch)
	smallerMayPass := isTooLarge(err) || errors.Is(err, rpctypes.ErrTooManyOps) || errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, errNoRoom)
	if len(batch) == 1 || !smallerMayPass {
		return keysource.ExplainDenial(err, "write "+keyset.Show(batch[0].Name))
	}
	if err := sendInParts(batch[:len(batch)/2], send); err != nil {
		return err
	}
	return sendInParts(batch[len(batch)/2:], send)
}

func isTooLarge(err error) bool {
	return errors.Is(err, rpctypes.ErrRequestTooLarge) || status.Code(err) == codes.ResourceExhausted
}

// buildTxn returns the transaction that writes all entries if none has changed, and else reads them.
func buildTxn(batch []entry) *pb.TxnRequest {
	q := &pb.TxnRequest{}
	for _, e := range batch {
		q.Compare = append(q.Compare, &pb.Compare{Key: e.Name, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL, TargetUnion: &pb.Compare_ModRevision{ModRevision: e.Seen}})
		q.Success = append(q.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: e.Name, Value: e.Value}}})
		q.Failure = append(q.Failure, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: e.Name}}})
	}
	return q
}

func sendTxn(ctx context.Context, s *examine.Session, q *pb.TxnRequest) (answer *pb.TxnResponse, err error) {
	err = s.Send(ctx, keysource.RequestTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		answer, err = pb.NewKVClient(cc).Txn(ctx, q, grpc.MaxCallRecvMsgSize(math.MaxInt32))
		return err
	})
	return answer, err
}

// writeBatch writes the entries whose keys are as they were seen, and returns them. The others were changed by a client.
// A key that has the wanted value counts as written: an answer may have been lost.
func writeBatch(ctx context.Context, s *examine.Session, batch []entry) (done []written, err error) {
	for len(batch) > 0 {
		answer, err := sendTxn(ctx, s, buildTxn(batch))
		if err != nil {
			return nil, err
		}
		var unchanged []entry
		for i, e := range batch {
			switch now := answer.Responses[i].GetResponseRange().GetKvs(); {
			case answer.Succeeded:
				done = append(done, written{e, answer.Header.Revision})
			case len(now) == 0 && e.Seen == 0, len(now) > 0 && now[0].ModRevision == e.Seen:
				unchanged = append(unchanged, e)
			case len(now) > 0 && bytes.Equal(now[0].Value, e.Value):
				done = append(done, written{e, now[0].ModRevision})
			}
		}
		batch = unchanged
	}
	return done, nil
}
