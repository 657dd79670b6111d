package v2client

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// While v3 authentication is on, etcd refuses every membership change over the v2 API, since such a request has no v3
// user. So a change goes over the v3 API if the inventory has credentials that work there.

// openV3 returns nil if a change has to go over the v2 API.
func (a *Cluster) openV3(ctx context.Context) *examine.Session {
	hasCredentials := a.user != "" || a.Look.Cluster.TLS.HasCertificate()
	if !hasCredentials || a.via != "" {
		return nil
	}
	l := a.Look
	l.Cluster.Endpoints = a.endpoints
	l.Cluster.ID = a.binding.ID()
	session, _ := examine.OpenSession(ctx, l) // after an error, the v2 API gives its own answer
	return session
}

// sendOverV3 returns a final refusal as the v2 API would.
func sendOverV3(ctx context.Context, session *examine.Session, endpoint string, r changeRequest) error {
	err := session.SendTo(ctx, endpoint, changeRequestTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		return r.overV3(ctx, etcdserverpb.NewClusterClient(cc))
	})
	refusal, isRefusal := errors.AsType[rpctypes.EtcdError](err)
	if isRefusal && refusal.Code() != codes.Unavailable {
		return &refusalError{http.StatusBadRequest, err.Error()}
	}
	return err
}

func NewAddition(peerURLs []string) changeRequest {
	return changeRequest{http.MethodPost, "/v2/members", urlsBody{peerURLs}, func(ctx context.Context, c etcdserverpb.ClusterClient) error {
		_, err := c.MemberAdd(ctx, &etcdserverpb.MemberAddRequest{PeerURLs: peerURLs})
		return err
	}}
}

func NewUpdate(id string, peerURLs []string) changeRequest {
	return changeRequest{http.MethodPut, "/v2/members/" + id, urlsBody{peerURLs}, func(ctx context.Context, c etcdserverpb.ClusterClient) error {
		_, err := c.MemberUpdate(ctx, &etcdserverpb.MemberUpdateRequest{ID: parseID(id), PeerURLs: peerURLs})
		return err
	}}
}

func NewRemoval(id string) changeRequest {
	return changeRequest{http.MethodDelete, "/v2/members/" + id, nil, func(ctx context.Context, c etcdserverpb.ClusterClient) error {
		_, err := c.MemberRemove(ctx, &etcdserverpb.MemberRemoveRequest{ID: parseID(id)})
		return err
	}}
}

func parseID(id string) uint64 {
	n, _ := strconv.ParseUint(id, 16, 64) // the task has checked its argument
	return n
}
