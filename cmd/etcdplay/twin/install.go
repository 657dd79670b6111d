package twin

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Apply has the hosts of a sandbox resemble those of the cluster. o has their names.
func (c *Cluster) Apply(o *sandbox.Options) {
	first := c.FirstWithEtcd()
	o.Debian = false
	o.Layout = &sandbox.Layout{Unit: unitFor(c.Spec.Unit), DataDir: c.Spec.DataDir}
	o.Layout.Program, o.Layout.Image = c.program()
	t := &sandbox.Twin{Hosts: map[string]sandbox.TwinHost{}, Install: c.install}
	for _, h := range c.Hosts {
		host := sandbox.TwinHost{Member: h.memberName(), PlainPeers: !isSecure(h.Spec.Member.PeerURLs)}
		host.Programs, host.FileSystems = h.programs, h.fileSystems
		if log, _ := h.Start.LogOutside(c.Spec.DataDir); path.IsAbs(log.Value) {
			host.LogDir = path.Clean(log.Value)
		}
		if h.Unread != nil && first != nil {
			host.Programs = first.programs // its settings will be those of another member
		}
		t.Hosts[h.Spec.Name] = host
	}
	o.TLS = slices.ContainsFunc(c.Hosts, func(h *Host) bool { return isSecure(h.Spec.Member.ClientURLs) })
	o.Twin = t
}

func isSecure(urls []string) bool {
	return len(urls) > 0 && strings.HasPrefix(urls[0], "https:")
}

// FirstWithEtcd returns the first member's host whose unit starts etcd, or else any such host; nil if
// there is none.
func (c *Cluster) FirstWithEtcd() *Host {
	for _, h := range c.Hosts {
		if h.HasEtcd() && slices.Contains(c.Spec.Members, h.Spec.Name) {
			return h
		}
	}
	if i := slices.IndexFunc(c.Hosts, (*Host).HasEtcd); i >= 0 {
		return c.Hosts[i]
	}
	return nil
}

// install writes the files of all hosts of a sandbox, its certificates, and its inventory.
func (c *Cluster) install(s *sandbox.Sandbox) error {
	here := c.newInstallation(s)
	for _, h := range c.Hosts {
		if err := here.installHost(h, root(s.HostRoot(h.Spec.Name))); err != nil {
			return err
		}
	}
	if err := c.installTokenKeys(s); err != nil {
		return err
	}
	if err := here.installClient(s); err != nil {
		return err
	}
	return os.WriteFile(s.Inventory(), here.inventory(s), 0o600)
}

// seen returns all certificates that were read, on the hosts and on this machine.
func (c *Cluster) seen() (all []*x509.Certificate) {
	for _, h := range c.Hosts {
		for _, t := range h.trusted {
			all = append(all, t.certs...)
		}
		for _, o := range h.own {
			all = append(all, o.chain...)
		}
	}
	ca, client := c.clientCertificates()
	return slices.Concat(all, ca, client)
}

// clientCertificates returns the certificates on this machine with which the cluster is reached.
func (c *Cluster) clientCertificates() (ca, client []*x509.Certificate) {
	// What cannot be read has stopped the plan against the real hosts.
	text, _ := input.Read(input.Key, c.Spec.TLS.CAFile)
	own, _ := input.Read(input.Key, c.Spec.TLS.CertFile)
	return parsePEM(text), parsePEM(own)
}

// root is the root directory of a host of a sandbox.
type root string

func (r root) path(p string) string { return filepath.Join(string(r), path.Clean("/"+p)) }

func (r root) write(p string, text []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(r.path(p)), 0o755); err != nil {
		return err
	}
	if err := os.Remove(r.path(p)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.WriteFile(r.path(p), text, mode); err != nil {
		return err
	}
	return os.Chmod(r.path(p), mode)
}

func (r root) link(target, p string) error {
	if err := os.MkdirAll(filepath.Dir(r.path(p)), 0o755); err != nil {
		return err
	}
	err := os.Symlink(target, r.path(p))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

func (c *installation) installHost(h *Host, r root) error {
	for _, p := range h.paths {
		if p.Mode.IsDir() {
			if err := os.MkdirAll(r.path(p.Path), 0o755); err != nil {
				return err
			}
		} else if err := r.write(p.Path, nil, 0o644); err != nil {
			return err
		}
	}
	for _, f := range h.files {
		if !f.Exists || f.Kind == etcdunit.Script {
			continue // a script could do anything on this machine
		}
		if err := r.write(f.Path, []byte(c.fileText(h, f)), f.Info.Mode.Perm()|0o600); err != nil {
			return err
		}
	}
	if err := c.installProgram(h, r); err != nil {
		return err
	}
	if err := linkUnit(h, r); err != nil {
		return err
	}
	return c.installCertificates(h, r)
}

// fileText returns what the host of the sandbox has in a file.
func (c *installation) fileText(h *Host, f etcdunit.File) string {
	text := c.names.text(h.Spec.Name, f.Before)
	me, group := sandbox.OwnerNames()
	if f.Kind == etcdunit.UnitFile || f.Kind == etcdunit.Dropin {
		text = userSetting.ReplaceAllStringFunc(text, func(line string) string {
			name, value, _ := strings.Cut(line, "=")
			switch {
			case !slices.Contains(h.users, strings.TrimSpace(value)) && strings.Contains(name, "User"):
				return line // that does not exist on the real host either
			case strings.Contains(name, "Group"):
				return name + "=" + group
			}
			return name + "=" + me
		})
	}
	return wrapperUser.ReplaceAllString(text, "${1}"+me)
}

// A sandbox runs everything as the user who runs etcdplay.
var (
	userSetting = lazyregexp.New(`(?m)^[ \t]*(?:User|Group)[ \t]*=[ \t]*[^\s%]+[ \t]*$`)
	wrapperUser = lazyregexp.New(`(\bETCD_USER=)[\w-]+`)
)

// linkUnit enables and masks the unit as on the real host.
func linkUnit(h *Host, r root) error {
	const units = "/etc/systemd/system"
	name, state := unitFor(h.Unit.Name), h.Unit.UnitFileState
	switch {
	case name == "":
		return nil
	case state == "masked":
		return r.link("/dev/null", path.Join(units, name))
	case state == "masked-runtime":
		return nil // until the next boot, and the sandbox has just booted
	case !strings.HasPrefix(state, "enabled"):
		return nil
	}
	i := slices.IndexFunc(h.files, func(f etcdunit.File) bool { return f.Kind == etcdunit.UnitFile })
	if i < 0 {
		return nil
	}
	return r.link(h.files[i].Path, path.Join(units, "multi-user.target.wants", name))
}

// installCertificates writes certificates like those of the real host, with keys of their own.
func (c *installation) installCertificates(h *Host, r root) error {
	for _, t := range h.trusted {
		text, err := c.mint.chainPEM(t.certs, use{})
		if err != nil {
			return err
		}
		if err := r.write(t.file, text, 0o644); err != nil {
			return err
		}
	}
	for _, o := range h.own {
		text, err := c.mint.chainPEM(o.chain, o.use)
		if err != nil {
			return err
		}
		if err := r.write(o.file, text, 0o644); err != nil {
			return err
		}
		if o.key == "" || o.fits == keyMissing || len(o.chain) == 0 {
			continue
		}
		s, err := c.mint.standInFor(o.chain[0], o.use)
		if err != nil {
			return err
		}
		if o.fits == keyOfOther {
			if s.Key, err = signing.KindLike(s.Key.Public()).Generate(); err != nil {
				return err
			}
		}
		key := signing.EncodeKey(s.Key)
		if o.fits == keyBroken {
			key = []byte("The key of the real host cannot be read.\n")
		}
		if err := r.write(o.key, key, 0o600); err != nil {
			return err
		}
	}
	return h.installRevocations(r)
}

// installClient replaces the certificates with which the sandbox is reached by ones like those of
// this machine. An expired one is valid again: the plan against the real hosts has shown that.
func (c *installation) installClient(s *sandbox.Sandbox) error {
	caFile, certFile, keyFile := s.ClientFiles()
	ca, client := c.clientCertificates()
	if caFile == "" {
		return nil
	}
	if err := c.installIssuers(s); err != nil {
		return err
	}
	if len(ca) == 0 { // this machine trusts the authority by itself
		for _, h := range c.Hosts {
			for _, o := range h.own {
				for _, a := range c.mint.authorities {
					if o.isIssuedBy(a) && !slices.ContainsFunc(ca, a.Equal) {
						ca = append(ca, a)
					}
				}
			}
		}
	}
	if text, err := c.mint.chainPEM(ca, use{}); err != nil {
		return err
	} else if err := os.WriteFile(caFile, text, 0o644); err != nil {
		return err
	}
	if len(client) == 0 { // it is on the hosts, or the members ask for none
		if client = c.inventClient(); len(client) == 0 {
			return nil
		}
	}
	valid := *client[0]
	valid.NotAfter = latest(valid.NotAfter)
	issued, err := c.mint.standInFor(&valid, use{})
	if err != nil {
		return err
	}
	key := signing.EncodeKey(issued.Key)
	above, err := c.mint.chainPEM(client[1:], use{})
	return errors.Join(err, os.WriteFile(certFile, append(signing.Encode(issued.Cert), above...), 0o644), os.WriteFile(keyFile, key, 0o600))
}

// inventClient returns the model of a client certificate that the members accept: a copy of one of their own
// that the trusted authority has issued, for use by a client. It returns nil if there is none.
func (c *Cluster) inventClient() []*x509.Certificate {
	for _, h := range c.Hosts {
		for _, o := range h.own {
			if len(h.trusted) > 0 && slices.ContainsFunc(h.trusted[0].certs, o.isIssuedBy) {
				client := *o.chain[0]
				client.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
				return append([]*x509.Certificate{&client}, o.chain[1:]...)
			}
		}
	}
	return nil
}

func (o ownCertificate) isIssuedBy(ca *x509.Certificate) bool {
	return len(o.chain) > 0 && signing.HasSigned(ca, o.chain[len(o.chain)-1])
}
