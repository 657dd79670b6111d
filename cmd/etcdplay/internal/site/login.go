package site

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// NewPool returns the connections to these hosts, with the logins of the inventory and of the
// operator's environment. A password for sudo is added to scrub when it is used.
func (s *Site) NewPool(c engine.Cluster, specs []engine.HostSpec, scrub *runs.Scrubber) *hosts.Pool {
	pool := hosts.New(specs, func(spec engine.HostSpec) ssh.Config { return s.SSHConfig(spec, scrub) })
	pool.Kept.Command = s.Kept
	pool.SetCluster(c, specs)
	return pool
}

// SSHConfig returns how spec is reached.
func (s *Site) SSHConfig(spec engine.HostSpec, scrub *runs.Scrubber) ssh.Config {
	way := spec.Connection
	c := ssh.Config{
		Name:           spec.Name,
		Address:        spec.Address,
		Port:           way.Port,
		User:           way.User,
		IdentityFiles:  way.IdentityFiles,
		AgentSocket:    s.Env["SSH_AUTH_SOCK"],
		HostKeyPolicy:  way.HostKeyPolicy,
		ProxyJump:      way.ProxyJump,
		Become:         way.Become,
		SudoAnswers:    s.SudoAnswers,
		AskPassphrase:  s.AskPassphrase,
		ConnectTimeout: way.ConnectTimeout,
		Keepalive:      way.Keepalive,
		Reconnect:      way.Reconnect,
		Transport:      way.Transport,
	}
	if c.AskPassphrase == nil {
		c.AskPassphrase = func(_ context.Context, file string) ([]byte, error) {
			return nil, fmt.Errorf("%s: the key is encrypted, and its passphrase cannot be asked for because stdin is not a terminal; load the key into an ssh agent", file)
		}
	}
	if way.KnownHosts != "" {
		c.KnownHosts = []string{way.KnownHosts}
	}
	if home := s.Env["HOME"]; filepath.IsAbs(home) {
		c.SSHConfig = filepath.Join(home, ".ssh", "config")
	}
	if dir, err := s.StateDir(); err == nil {
		c.AcceptedKeys = filepath.Join(dir, "known_hosts")
	}
	if name := way.BecomePasswordEnv; name != "" {
		c.BecomePassword = func(context.Context) ([]byte, error) {
			password := s.Env[name]
			if password == "" {
				return nil, fmt.Errorf("%w: sudo asks for a password, and the environment variable %s that should hold it is not set", conn.ErrRefused, name)
			}
			scrub.Add(password)
			return []byte(password), nil
		}
	}
	return c
}

// NewScrubber returns a scrubber whose secrets are removed from all that the view shows.
func (s *Site) NewScrubber() *runs.Scrubber {
	scrub := &runs.Scrubber{}
	s.View.Scrub(scrub.String)
	return scrub
}
