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
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/pki"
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
func (c *Cluster) seen() (all pki.Chain) {
	for _, h := range c.Hosts {
		for _, t := range h.trusted {
			all = append(all, t.Chain...)
		}
		for _, o := range h.own {
			all = append(all, o.Chain...)
		}
	}
	return slices.Concat(all, pki.ReadOwn(c.Spec.TLS.CAFile).Chain, pki.ReadOwn(c.Spec.TLS.CertFile).Chain)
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
	err := errors.Join(c.installTrusted(h, r), h.installRevocations(r))
	for _, o := range h.own {
		err = errors.Join(err, c.installOwn(o, r))
	}
	return err
}

func (c *installation) installTrusted(h *Host, r root) (err error) {
	for _, t := range h.trusted {
		err = errors.Join(err, c.mint.writeChain(r, t.Path, nil, t.Chain))
	}
	return err
}

// installOwn writes a certificate and its key, with the flaws of the real ones.
func (c *installation) installOwn(o ownCertificate, r root) error {
	if o.Chain == nil {
		return r.write(o.Path, nil, 0o644)
	}
	s, err := c.mint.standInFor(o.Chain[0], o.use)
	if err == nil && o.key.Mismatch(o.File) != "" {
		s.Key, err = signing.KindLike(s.Key.Public()).Generate()
	}
	if err != nil {
		return err
	}
	if err := c.mint.writeChain(r, o.Path, signing.Encode(s.Cert), o.Chain[1:]); err != nil || isMissing(o.key) {
		return err
	}
	if o.key.Problem != "" {
		return r.write(o.key.Path, []byte("The key of the real host cannot be read.\n"), 0o600)
	}
	return r.write(o.key.Path, signing.EncodeKey(s.Key), 0o600)
}

// installClient replaces the certificates with which the sandbox is reached by ones like those of
// this machine. An expired one is valid again: the plan against the real hosts has shown that.
func (c *installation) installClient(s *sandbox.Sandbox) error {
	caFile, certFile, keyFile := s.ClientFiles()
	if caFile == "" {
		return nil
	}
	dir, ca, client := root(s.PKI()), pki.ReadOwn(c.Spec.TLS.CAFile).Chain, pki.ReadOwn(c.Spec.TLS.CertFile).Chain
	var members pki.Chain
	for _, h := range c.Hosts {
		for _, o := range h.own {
			if err := c.installIssuer(o, dir); err != nil {
				return err
			}
			members = append(members, o.Chain...)
			// If the certificate is on the hosts, or the members ask for none, the model is one of their own that they accept.
			if client == nil && len(h.trusted) > 0 && o.Chain.IsIssued(h.trusted[0].Chain) {
				client = append(pki.Chain{new(*o.Chain[0])}, o.Chain[1:]...)
				client[0].ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
			}
		}
	}
	if ca == nil { // this machine trusts the authority by itself
		ca = members.Issuers(c.mint.authorities)
	}
	if err := c.mint.writeChain(dir, filepath.Base(caFile), nil, ca); err != nil || client == nil {
		return err
	}
	client[0].NotAfter = latest(client[0].NotAfter)
	issued, err := c.mint.standInFor(client[0], use{})
	if err != nil {
		return err
	}
	return c.mint.writePair(dir, filepath.Base(certFile), filepath.Base(keyFile), issued, client[1:])
}

// installIssuer writes the stand-in of the authority that has issued a member's certificate, with its
// key, so that a rehearsal can renew that: issuer-clients.pem, issuer-peers.pem, and each with -key.
func (c *installation) installIssuer(o ownCertificate, dir root) error {
	if o.Chain == nil {
		return nil
	}
	issuer, err := c.mint.issuerOf(o.Chain[0])
	for stem, isUsed := range map[string]bool{"issuer-clients": o.use.clients, "issuer-peers": o.use.peers} {
		if isUsed && err == nil {
			err = c.mint.writePair(dir, stem+".pem", stem+"-key.pem", issuer, o.Chain[1:])
		}
	}
	return err
}
