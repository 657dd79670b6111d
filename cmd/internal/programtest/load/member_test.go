package load

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// electing is a member whose leader changes during the first request.
type electing struct {
	etcdserverpb.KVClient
	asked int
}

func (e *electing) Txn(context.Context, *etcdserverpb.TxnRequest, ...grpc.CallOption) (*etcdserverpb.TxnResponse, error) {
	if e.asked++; e.asked == 1 {
		return nil, rpctypes.ErrGRPCLeaderChanged
	}
	return &etcdserverpb.TxnResponse{Responses: []*etcdserverpb.ResponseOp{{}}}, nil
}

func TestOnlyReadsAreRepeated(t *testing.T) {
	for kind, want := range map[kind]error{get: nil, put: rpctypes.ErrLeaderChanged, swap: rpctypes.ErrLeaderChanged} {
		m := member{client: &clientv3.Client{KV: clientv3.NewKVFromKVClient(&electing{}, nil)}}
		if err := m.do("/", &operation{kind: kind}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", kind, err, want)
		}
	}
}
