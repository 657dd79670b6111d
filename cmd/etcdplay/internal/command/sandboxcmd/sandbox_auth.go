package sandboxcmd

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	clientv2 "go.etcd.io/etcd/client/v2"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// etcdRoot is the name of etcd's superuser and of its role.
const etcdRoot = "root"

// NewClient returns a client of a sandbox's members, with the client certificates if
// the sandbox has TLS. It logs in as root if password is not "".
func NewClient(s *sandbox.Sandbox, endpoints []string, password string) (*clientv3.Client, error) {
	// Members are stopped on purpose, so the client's warnings are not shown.
	c := clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop()}
	var err error
	if c.TLS, err = sandboxTLS(s); err != nil {
		return nil, err
	}
	if password != "" {
		c.Username, c.Password = etcdRoot, password
	}
	return clientv3.New(c)
}

// sandboxTLS returns the TLS configuration of a client, nil for a sandbox without TLS.
func sandboxTLS(s *sandbox.Sandbox) (*tls.Config, error) {
	ca, cert, key := s.ClientFiles()
	return etcd.ClientTLS(engine.TLS{CAFile: ca, CertFile: cert, KeyFile: key})
}

// ReadPassword returns the password of etcd's user root, "" for a sandbox without
// authentication.
func ReadPassword(s *sandbox.Sandbox) (string, error) {
	if s.PasswordFile() == "" {
		return "", nil
	}
	text, err := os.ReadFile(s.PasswordFile())
	return strings.TrimSpace(string(text)), err
}

// enableAuth creates the user root with the password of the sandbox, and enables etcd's
// authentication.
func enableAuth(ctx context.Context, s *sandbox.Sandbox) error {
	password, err := ReadPassword(s)
	if err != nil || password == "" {
		return err
	}
	if s.API() == 2 {
		return enableAuth2(ctx, s, password)
	}
	client, err := NewClient(s, []string{s.Hosts()[0].ClientURL()}, "")
	if err != nil {
		return err
	}
	// The client is no longer needed, so an error of Close does not matter.
	defer client.Close()
	if _, err := client.RoleAdd(ctx, etcdRoot); err != nil {
		return fmt.Errorf("etcd's role root: %w", err)
	}
	if _, err := client.UserAdd(ctx, etcdRoot, password); err != nil {
		return fmt.Errorf("etcd's user root: %w", err)
	}
	if _, err := client.UserGrantRole(ctx, etcdRoot, etcdRoot); err != nil {
		return fmt.Errorf("the role of etcd's user root: %w", err)
	}
	if _, err := client.AuthEnable(ctx); err != nil {
		return fmt.Errorf("enable authentication: %w", err)
	}
	return nil
}

// etcdGuest is the role that API 2 gives to clients without a login.
const etcdGuest = "guest"

// enableAuth2 is enableAuth for API 2, which has its own users. Authentication of API 3
// stays disabled: with both enabled, etcd refuses membership changes over API 2, because
// it expects a user of API 3 there.
func enableAuth2(ctx context.Context, s *sandbox.Sandbox, password string) error {
	config, err := sandboxTLS(s)
	if err != nil {
		return err
	}
	client, err := clientv2.New(clientv2.Config{
		Endpoints: []string{s.Hosts()[0].ClientURL()},
		Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
	})
	if err != nil {
		return err
	}
	// Otherwise etcd creates the role guest itself, with all rights on all keys.
	if err := clientv2.NewAuthRoleAPI(client).AddRole(ctx, etcdGuest); err != nil {
		return fmt.Errorf("etcd's role guest: %w", err)
	}
	if err := clientv2.NewAuthUserAPI(client).AddUser(ctx, etcdRoot, password); err != nil {
		return fmt.Errorf("etcd's user root: %w", err)
	}
	if err := clientv2.NewAuthAPI(client).Enable(ctx); err != nil {
		return fmt.Errorf("enable authentication: %w", err)
	}
	return nil
}
