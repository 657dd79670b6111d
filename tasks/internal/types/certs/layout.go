package certs

import (
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// layout is the files for TLS of a host, and where they are used. That of this machine has the files of the
// inventory's tls block.
type layout struct {
	wanted      []wanted
	authorities map[string]string // files by the role that they judge; "" stands for the roots of the system
	clientURLs  []string          // with https; for this machine, those of all members
	peerURLs    []string
	peerNames   []string // the common names that it allows a peer; nil for any
	isCopied    bool     // etcd sees a certificate as it was at its start
	problems    []string // why the files cannot be replaced

	seen    map[string]pki.File
	machine pki.Host
	set     *startfile.Set // nil for this machine
}

func readLayout(ctx context.Context, l engine.Look) (y *layout, err error) {
	y = &layout{authorities: map[string]string{}}
	if l.Host.Name() == localhost {
		err = y.addOwnFiles(l.Cluster)
	} else {
		err = y.addMemberFiles(ctx, l)
	}
	if err != nil {
		return nil, err
	}
	files := lists.Map(y.wanted, func(w wanted) string { return w.CertFile })
	files = append(files, lists.Without(slices.Collect(maps.Values(y.authorities)), "")...)
	if y.seen, y.machine, err = startfile.ReadFiles(ctx, l.Host, files...); err != nil {
		return nil, err
	}
	y.dropUnusedGateway()
	return y, nil
}

func (y *layout) addOwnFiles(c engine.Cluster) (err error) {
	if y.clientURLs = pki.SecureURLs(c.Endpoints); c.TLS.OnHosts || y.clientURLs == nil {
		return nil
	}
	files := c.TLS.Files()
	for _, file := range []*string{&files.CAFile, &files.CertFile, &files.KeyFile} {
		if *file != "" && err == nil {
			*file, err = filepath.Abs(*file)
		}
	}
	y.authorities[pki.Server] = files.CAFile
	y.add(files.CertFile, files.KeyFile, nil, pki.Client)
	return err
}

// add adds roles to a certificate.
func (y *layout) add(cert, key string, names []string, roles ...string) {
	if cert == "" || key == "" {
		return
	}
	i := slices.IndexFunc(y.wanted, func(w wanted) bool { return w.CertFile == cert && w.KeyFile == key })
	if i < 0 {
		i, y.wanted = len(y.wanted), append(y.wanted, wanted{CertFile: cert, KeyFile: key})
	}
	w := &y.wanted[i]
	w.Roles, w.Names = lists.AppendNew(w.Roles, roles...), lists.AppendNew(w.Names, names...)
}

func (y *layout) addMemberFiles(ctx context.Context, l engine.Look) error {
	r := conn.Remember(l.Host)
	u, err := r.Unit(ctx, l.Cluster.Unit)
	if err != nil {
		return err
	}
	start, err := etcdunit.ReadUnmasked(ctx, r, u, l.Cluster.Unit)
	if err != nil {
		return err
	}
	y.set = startfile.Find(start)
	setting := func(flag string) string {
		set, why := start.Setting(flag)
		if why != "" {
			y.problems = lists.AppendNew(y.problems, "the settings of etcd cannot be read: "+why)
		}
		return set.Value
	}
	file := func(flag string) string {
		name := setting(flag)
		if name == "" {
			return ""
		}
		origin, isCopy := start.Origin(name)
		y.isCopied = y.isCopied || isCopy && !strings.HasSuffix(flag, "ca-file")
		if !path.IsAbs(origin) || strings.ContainsAny(origin, "%$") || strings.HasPrefix(origin, "/run/") {
			y.problems = append(y.problems, fmt.Sprintf("%s (%s) is not a persistent file on the host; replace the file that it is created from, and restart etcd", name, flag))
			return ""
		}
		return origin
	}
	if pki.SecureURLs(strings.Split(setting("listen-client-urls"), ",")) != nil {
		y.clientURLs = pki.SecureURLs(strings.Split(setting("advertise-client-urls"), ","))
		names := y.clientURLs
		if l.Cluster.TLS.ServerName != "" {
			names = []string{l.Cluster.TLS.ServerName}
		}
		y.addSide(file, "", names, pki.Server, pki.Gateway, pki.Client)
	}
	if pki.SecureURLs(strings.Split(setting("listen-peer-urls"), ",")) != nil {
		y.peerURLs = pki.SecureURLs(l.Cluster.PeerURLs[l.Host.Name()])
		y.addSide(file, "peer-", y.peerURLs, pki.Peer, pki.PeerClient, pki.Peer)
		y.peerNames = strings.FieldsFunc(setting("peer-cert-allowed-cn"), func(r rune) bool { return r == ',' })
	}
	return y.addClientFiles(ctx, l)
}

// addSide adds the files for clients or for peers. Without authorities, etcd asks for no certificate there.
func (y *layout) addSide(file func(flag string) string, prefix string, names []string, serves, dials, trusted string) {
	cert, key := file(prefix+"cert-file"), file(prefix+"key-file")
	y.add(cert, key, names, serves)
	ca := file(prefix + "trusted-ca-file")
	if ca != "" {
		y.authorities[trusted] = ca
	}
	if own := file(prefix + "client-cert-file"); own != "" {
		y.add(own, file(prefix+"client-key-file"), nil, dials)
	} else if ca != "" {
		y.add(cert, key, nil, dials)
	}
}

// addClientFiles adds the certificates with which etcdplay and Kubernetes log in from the host.
func (y *layout) addClientFiles(ctx context.Context, l engine.Look) error {
	if ca := y.authorities[pki.Client]; etcdunit.TraitsOf(l.Cluster.Unit).IsManaged && strings.HasSuffix(ca, "/etcd/ca.crt") {
		for _, stem := range kubeadmCertificates[2:] {
			stem = path.Join(path.Dir(path.Dir(ca)), stem)
			if _, err := l.Host.Stat(ctx, stem+".crt"); err == nil { // a host without an API server lacks one
				y.add(stem+".crt", stem+".key", nil, pki.Client)
			}
		}
	}
	if !l.Cluster.TLS.OnHosts {
		return nil
	}
	// One host with these files is enough, so others may lack them.
	if found, err := clientcert.Find(ctx, l.Host, l.Cluster); err == nil {
		y.authorities[pki.Server] = found.Files.CAFile
		y.add(found.Files.CertFile, found.Files.KeyFile, nil, pki.Client)
	}
	return ctx.Err()
}

// dropUnusedGateway is for a server's certificate that its own member has never accepted as a client's.
// The gateway does not work with it now, and need not work with the next one.
func (y *layout) dropUnusedGateway() {
	for i, w := range y.wanted {
		c, accepted := y.seen[w.CertFile].Chain, y.seen[y.authorities[pki.Client]].Chain
		if w.has(pki.Server) && c != nil && !(pki.Allows(c[0], pki.Roles[pki.Gateway].Usage) && c.IsIssued(accepted)) {
			y.wanted[i].Roles = lists.Filter(w.Roles, func(role string) bool { return role != pki.Gateway })
		}
	}
}

// find returns the certificate with a role; nil if there is none.
func (y *layout) find(role string) *wanted {
	return lists.Find(y.wanted, func(w wanted) bool { return w.has(role) })
}
