package script

import (
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// Password is that of etcd's user root; "" in a sandbox whose clients need none.
func Password(s *sandbox.Sandbox) (string, error) {
	if s.PasswordFile() == "" {
		return "", nil
	}
	text, err := os.ReadFile(s.PasswordFile())
	return strings.TrimSpace(string(text)), err
}

// ClientConfig has the certificates and the password that a sandbox's inventory names.
func ClientConfig(s *sandbox.Sandbox, urls []string) (clientv3.Config, error) {
	c := clientv3.Config{Endpoints: urls, DialTimeout: 5 * time.Second, Logger: zap.NewNop()}
	if ca, cert, key := s.ClientFiles(); ca != "" {
		var err error
		files := transport.TLSInfo{TrustedCAFile: ca, CertFile: cert, KeyFile: key, Logger: zap.NewNop()}
		if c.TLS, err = files.ClientConfig(); err != nil {
			return c, err
		}
	}
	secret, err := Password(s)
	if secret != "" {
		c.Username, c.Password = "root", secret
	}
	return c, err
}

// NewClient makes a client of a sandbox's members at urls.
func NewClient(s *sandbox.Sandbox, urls []string) (*clientv3.Client, error) {
	config, err := ClientConfig(s, urls)
	if err != nil {
		return nil, err
	}
	return clientv3.New(config)
}
