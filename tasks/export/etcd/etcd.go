// Package etcd gives commands the names that they need for the connection to a cluster and its certificates. The libraries
// in tasks/internal have the code and its comments. This package must not have code of its own.
package etcd

import (
	"context"
	"crypto"
	"crypto/tls"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
)

type (
	Instance          = etcdclient.Instance
	Latency           = examine.Latency
	Member            = memberlist.Member
	Routes            = route.Table
	Certificate       = trust.Certificate
	ClientCertificate = clientcert.Found
)

func Password(auth engine.Auth) (string, error) { return credential.Password(auth) }

func CheckCredentials(c engine.Cluster) error { return etcdclient.CheckCredentials(c) }

func ClientTLS(files engine.TLS) (*tls.Config, error) { return etcdclient.ClientTLS(files) }

func CredentialsRefused(err error) bool { return etcdclient.CredentialsRefused(err) }

func ListInstances(ctx context.Context, l engine.Look, endpoints []string) []etcdclient.Instance {
	return etcdclient.ListInstances(ctx, l, endpoints)
}

func ListMembers(ctx context.Context, l engine.Look, endpoints []string) (world.Cluster, error) {
	return etcdclient.ListMembers(ctx, l, endpoints)
}

func Survey(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
	return etcdclient.Survey(ctx, l, endpoints)
}

func OpenSession(ctx context.Context, l engine.Look) (*examine.Session, error) {
	return examine.OpenSession(ctx, l)
}

func NewRoutes(kept *engine.Kept, open route.Open) *route.Table { return route.New(kept, open) }

func IssueClient(source engine.Certificates, commonName string) (pki.Chain, crypto.Signer, error) {
	return certissue.IssueClient(source, commonName)
}

func FindClientCertificate(ctx context.Context, r conn.Reader, c engine.Cluster) (clientcert.Found, error) {
	return clientcert.Find(ctx, r, c)
}
