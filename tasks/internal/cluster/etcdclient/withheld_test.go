package etcdclient

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// TestStateOnlyAfterLogin: a member that wants a login for its own state, and accepts none
// in time, is not one that does not answer.
func TestStateOnlyAfterLogin(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	cc, err := grpc.NewClient(silent.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	refuse := func(context.Context, string, any, any, *grpc.ClientConn, ...grpc.CallOption) error {
		return rpctypes.ErrGRPCUserEmpty
	}
	a := &Cluster{SharedToken: &sharedToken{}}
	err = a.addToken(ctx, pb.Maintenance_Status_FullMethodName, &pb.StatusRequest{}, &pb.StatusResponse{}, cc, refuse)
	if e := (*withheldError)(nil); !errors.As(err, &e) || isTimeout(err) || CredentialsRefused(err) {
		t.Fatalf("got %v", err)
	}
	text := noAnswerError([]string{"http://a:2379"}, map[string]error{"http://a:2379": err}).Error()
	if !strings.Contains(text, "http://a:2379: etcd is running there") || strings.Contains(text, "no endpoint of the cluster answers") {
		t.Errorf("got %q", text)
	}
}
