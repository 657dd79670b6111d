package twin

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Repair gives a member of a sandbox the settings of another one, whose member runs, and starts it.
// Its addresses and its name stay, and its certificates become right.
func (c *Cluster) Repair(ctx context.Context, s *sandbox.Sandbox, name, model string) error {
	c.mu.Lock()
	i := c.installed[s.Dir]
	c.mu.Unlock()
	host, err := s.Host(ctx, name)
	if err != nil {
		return err
	}
	like, err := s.Host(ctx, model)
	if err != nil {
		return err
	}
	unit, h := s.Unit(), c.Host(name)
	configuration, err := etcdunit.ReadConfiguration(ctx, like, unit, c.Spec.Dropin)
	if err != nil {
		return err
	}
	spec := h.Spec.Member
	for _, set := range [][2]string{
		{"name", h.memberName()},
		{"initial-advertise-peer-urls", strings.Join(i.names.list(name, spec.PeerURLs), ",")},
		{"listen-peer-urls", strings.Join(i.names.list(name, spec.ListenPeerURLs), ",")},
		{"advertise-client-urls", strings.Join(i.names.list(name, spec.ClientURLs), ",")},
		{"listen-client-urls", strings.Join(i.names.list(name, spec.ListenClientURLs), ",")},
	} {
		if err := configuration.Set(ctx, set[0], set[1]); err != nil {
			return err
		}
	}
	files, err := configuration.Files(ctx)
	if err != nil {
		return err
	}
	if err := host.Units().Stop(ctx, unit); err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return err
	}
	to := root(s.HostRoot(name))
	for _, f := range h.files {
		if f.Kind == etcdunit.UnitFile || f.Kind == etcdunit.Dropin {
			if err := os.Remove(to.path(f.Path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	if err := errors.Join(host.Units().Unmask(ctx, unit, false), host.Units().Unmask(ctx, unit, true)); err != nil {
		return err
	}
	for _, f := range files {
		if f.After == "" && !f.Exists {
			continue
		}
		if err := to.write(f.Path, []byte(f.After), f.Info.Mode.Perm()|0o600); err != nil {
			return err
		}
	}
	_, program := c.Host(model).starter()
	for _, p := range []string{program, configuration.Start().Argv[0]} {
		if err := copyMissing(root(s.HostRoot(model)), to, p); err != nil {
			return err
		}
	}
	if err := i.repairCertificates(c.Host(model), h, to); err != nil {
		return err
	}
	if err := host.Units().Reload(ctx); err != nil {
		return err
	}
	return host.Units().Start(ctx, unit, true)
}

// RepairCertificates gives a member of a sandbox certificates like those of another one, which are
// right for its own address. etcd reads them at each connection.
func (c *Cluster) RepairCertificates(s *sandbox.Sandbox, name, model string) error {
	c.mu.Lock()
	i := c.installed[s.Dir]
	c.mu.Unlock()
	return i.repairCertificates(c.Host(model), c.Host(name), root(s.HostRoot(name)))
}

// copyMissing copies a program from one host to another that does not have it.
func copyMissing(from, to root, program string) error {
	if _, err := os.Stat(to.path(program)); err == nil || program == "" {
		return nil
	}
	text, err := os.ReadFile(from.path(program))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it is one of this machine, such as a shell
	}
	if err != nil {
		return err
	}
	return to.write(program, text, 0o755)
}

// repairCertificates gives a host certificates like those of another one, which are right for its
// own address, in the files that the other one has them in and in its own.
func (i *installation) repairCertificates(model, h *Host, to root) error {
	addresses := []net.IP{net.IPv4(127, 0, 0, 1)}
	for _, n := range i.names.hosts {
		if n.name == h.Spec.Name {
			addresses = slices.Insert(addresses, 0, net.ParseIP(n.address))
		}
	}
	for n, o := range model.own {
		if o.Chain == nil {
			continue
		}
		made, err := i.mint.issue(o.Chain[0], addresses)
		for _, own := range [][]ownCertificate{model.own, h.own} {
			if err == nil && n < len(own) && own[n].key != nil {
				err = i.mint.writePair(to, own[n].Path, own[n].key.Path, made, o.Chain[1:])
			}
		}
		if err != nil {
			return err
		}
	}
	return i.installTrusted(model, to)
}
