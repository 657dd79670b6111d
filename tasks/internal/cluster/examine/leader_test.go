package examine

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// namedCluster answers with a cluster ID, without which a connection carries no other request.
type namedCluster struct{ pb.UnimplementedClusterServer }

func (namedCluster) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: &pb.ResponseHeader{ClusterId: 1}}, nil
}
