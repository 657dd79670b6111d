package programtest

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// Password is that of etcd's user root; "" in a sandbox whose clients need none.
func Password(s *sandbox.Sandbox) (string, error) { return script.Password(s) }

// ClientConfig has the certificates and the password that a sandbox's inventory names.
func ClientConfig(s *sandbox.Sandbox, urls []string) (clientv3.Config, error) {
	return script.ClientConfig(s, urls)
}
