// Package etcdclient is a task's way to a cluster over API 3: credentials, connections, the login, the survey, and
// what the error of a request proves. It must not know task types, how a host is reached (it gets a dial
// function), or whether a change is safe. Begin reading at New, and then Survey.
package etcdclient

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
)

// Via is a host object of a playbook. Only its name is used here; the engine knows
// how the host is reached.
type Via struct {
	Name    string            `play:"name"`
	Address string            `play:"address"`
	Labels  map[string]string `play:"labels"`
	Member  ViaMember         `play:"member"`
}

// ViaMember is the member of a host object.
type ViaMember struct {
	Name             string   `play:"name"`
	PeerURLs         []string `play:"peer_urls"`
	ClientURLs       []string `play:"client_urls"`
	ListenPeerURLs   []string `play:"listen_peer_urls"`
	ListenClientURLs []string `play:"listen_client_urls"`
	ServerTLS        *ViaTLS  `play:"server_tls"`
}

// ViaTLS is the certificate files of the member of a host object.
type ViaTLS struct {
	CertFile           *string `play:"cert_file"`
	KeyFile            *string `play:"key_file"`
	CAFile             *string `play:"ca_file"`
	ClientCertAuth     bool    `play:"client_cert_auth"`
	PeerCertFile       *string `play:"peer_cert_file"`
	PeerKeyFile        *string `play:"peer_key_file"`
	PeerCAFile         *string `play:"peer_ca_file"`
	PeerClientCertAuth bool    `play:"peer_client_cert_auth"`
}

// Reach is the arguments that say how the cluster is reached. Every type that speaks
// to etcd takes them.
type Reach struct {
	Endpoints []string `play:"endpoints,url" default:"cluster.endpoints" doc:"Client URLs of the cluster. One reachable endpoint is enough."`
	API       *int     `play:"api" default:"3" doc:"The version of etcd's API; has to be 3. The types for the v2 API are etcd2_*."`
	Via       *Via     `play:"via" default:"as in the inventory" doc:"The host from which the endpoints are reached."`
}

func (r Reach) CheckAPI() error {
	if r.API != nil && *r.API != 3 {
		return &engine.ArgError{Arg: "api", Text: fmt.Sprintf("This task type uses the v3 API, not v%d. For the v2 API, use the etcd2_* types.", *r.API)}
	}
	return nil
}

func (r Reach) ReachArgs() Reach { return r }

// For is New for the arguments of a task.
func For[A interface{ ReachArgs() Reach }](l engine.Look, a A) (*Cluster, error) {
	return New(l, a.ReachArgs())
}
