// Package discovery finds a cluster from the SSH address of one of its hosts, and changes nothing. It knows how to
// get from a host to the members, and from those to their hosts. It must not know flags or the terminal.
//
// Begin reading at Find.
package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// Cluster is what was found from the first host, the one whose address was given.
type Cluster struct {
	inventory.Draft
	Pool   *hosts.Pool      // to the hosts of Draft, once they are known
	Unread map[string]error // why hosts are not in Draft.Found
	// NotListed is why no member has listed the members, so that they are those in the data on the host ListedOn.
	NotListed error
	ListedOn  string
	// Choice says which cluster was taken and why, if the settings and the data of the first host disagree; else "".
	Choice string
	// Outsider is the first host if it has none of the members, as after a copy of a member's disk; else "".
	Outsider string

	address      Address
	first        engine.HostSpec
	installation engine.Installation    // of the first host
	there        []engine.Installation  // all on the first host
	isSilent     bool                   // the etcd of the first host has not answered
	ambiguity    error                  // why none of these could be chosen, unless they are members of one cluster
	noMembers    error                  // why the first host shows no members; another host may
	certificate  etcd.ClientCertificate // of the first host, if Draft.TLS is on the hosts
	patience     Patience
}

// Patience limits the time for the hosts other than the first one.
type Patience struct {
	Login time.Duration // for finding a way to a host, and logging in
	Total time.Duration // for that and for reading the host, whose systemd or container engine may be busy
}

// Find completes a draft that has the logins to hosts and to etcd. The caller closes the pool.
func Find(ctx context.Context, s *site.Site, at Address, draft inventory.Draft, patience Patience) (*Cluster, error) {
	if err := etcd.CheckCredentials(engine.Cluster{TLS: draft.TLS, Auth: draft.Auth}); err != nil {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	scrub := s.NewScrubber()
	if password, _ := etcd.Password(draft.Auth); password != "" {
		scrub.Add(password)
	}
	d := &Cluster{Draft: draft, address: at, patience: patience, Pool: s.NewPool(engine.Cluster{}, nil, scrub)}
	d.Pool.KeysApart = true
	d.User, d.Port = cmp.Or(at.User, d.User), at.port
	for _, step := range []func(context.Context) error{d.logIn, d.readFirst, d.findMembers, d.chooseCluster, d.readOthers} {
		if err := step(ctx); err != nil {
			d.Pool.Close()
			if errors.Is(ctx.Err(), context.Canceled) {
				return nil, runs.ErrInterrupted
			}
			return nil, err
		}
	}
	d.Name = cmp.Or(d.Name, d.nameAfterHost(), nameCluster(d.Draft, d.installation))
	return d, nil
}

// listHosts returns the hosts of a draft, which need not have a name yet.
func listHosts(d inventory.Draft) ([]engine.HostSpec, error) {
	d.Name = cmp.Or(d.Name, "etcd")
	specs, err := d.Hosts()
	if err != nil {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	return specs, nil
}

// logIn sets the first host, and the user if the address has none: one who is not root needs sudo.
func (d *Cluster) logIn(ctx context.Context) error {
	alone := d.Draft
	alone.Members = []engine.MemberSpec{{Name: d.address.Host, PeerURLs: []string{"http://" + net.JoinHostPort(d.address.Host, PeerPort)}}}
	specs, err := listHosts(alone)
	if err != nil {
		return err
	}
	d.first, d.Pool = specs[0], d.Pool.HandOver(specs)
	if d.User != "" {
		return nil
	}
	host, err := d.Pool.Host(ctx, d.first)
	if err != nil {
		return err
	}
	id, err := host.Query(ctx, conn.Command{Argv: []string{"id", "-un"}})
	if err != nil {
		return err
	}
	if d.User = strings.TrimSpace(string(id.Stdout)); d.User == "" {
		return fmt.Errorf("cannot determine the SSH user on %s. Write the user in the address", d.address.Host)
	}
	return d.logIn(ctx)
}

// readFirst reads the member's settings on the first host, and its client certificate unless one was given.
func (d *Cluster) readFirst(ctx context.Context) (err error) {
	if err = d.chooseInstallation(ctx); err != nil {
		if strings.Contains(err.Error(), "become_password_env") {
			err = fmt.Errorf("%w, here with --sudo-password-env", err)
		}
		return err
	}
	if len(listEndpoints(d.installation)) == 0 && d.installation.Unit == "" && (!d.installation.Running || d.installation.Manager != "") {
		return engine.Tag(fmt.Errorf("%s has no etcd: no etcd is running, and there is no unit with etcd in its name, no kubeadm static pod, and no k3s or RKE2 server with etcd. "+
			"Name the host of a member", d.address.Host), runs.ErrInput)
	}
	isSecure := slices.ContainsFunc(listEndpoints(d.installation), func(u string) bool { return strings.HasPrefix(u, "https:") })
	if !isSecure || d.TLS.Files() != (engine.TLSFiles{}) {
		return nil
	}
	host, err := d.Pool.HostForPlan(ctx, d.first)
	if err != nil {
		return err
	}
	if d.certificate, err = etcd.FindClientCertificate(ctx, host, engine.Cluster{Unit: d.installation.Unit}); err != nil {
		return engine.Tag(fmt.Errorf("no client certificate was found on %s: %w. Pass one with --cacert, --cert and --key", d.address.Host, err), conn.ErrRefused)
	}
	if d.TLS.OnHosts = d.certificate.Files != (engine.TLSFiles{}); !d.certificate.Automatic {
		d.TLS.Host = d.certificate.Files
	}
	return nil
}

// listEndpoints returns the URLs at which a host may reach its own member.
func listEndpoints(i engine.Installation) (all []string) {
	m := i.Member
	for _, text := range slices.Concat(m.ClientURLs, m.ListenClientURLs) {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" {
			continue
		}
		if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsUnspecified() {
			u.Host = net.JoinHostPort("127.0.0.1", u.Port())
		}
		all = lists.AppendNew(all, u.String())
	}
	return all
}

// listEndpointsToTry has etcd's default if the settings name no client URL, as after the installation of a package.
func listEndpointsToTry(i engine.Installation) []string {
	if endpoints := listEndpoints(i); len(endpoints) > 0 {
		return endpoints
	}
	return []string{etcdflags.DefaultClientURL}
}

// findMembers asks the member on the first host. If that is down, its data has the members.
func (d *Cluster) findMembers(ctx context.Context) error {
	endpoints := listEndpointsToTry(d.installation)
	c, err := etcd.ListMembers(ctx, d.lookAt(d.first, d.installation, endpoints), endpoints)
	if err == nil {
		d.setMembers(c)
		return nil
	}
	d.NotListed, d.ListedOn, d.isSilent = err, d.address.Host, true
	stored := d.readStored(ctx, d.first, d.installation)
	d.ID, d.Members = stored.id, stored.members
	if len(d.Members) == 0 {
		d.noMembers = engine.Tag(fmt.Errorf("the members are not known: %w, and %s has no data in %s that lists them. Name the host of another member",
			err, d.address.Host, cmp.Or(d.installation.DataDir, "its data directory")), conn.ErrUnreachable)
	}
	return nil
}

func (d *Cluster) setMembers(c world.Cluster) {
	d.ID, d.Members, d.NotListed = c.ID, nil, nil
	for _, m := range c.Members {
		d.Members = append(d.Members, engine.MemberSpec{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	// An etcd that listens on all addresses lists its current one in the place of localhost. A container's next one may differ.
	written := d.installation.Member.ClientURLs
	if len(d.Members) == 1 && slices.Equal(written, []string{etcdflags.DefaultClientURL}) {
		d.Members[0].ClientURLs = written
	}
}

// newLook returns the way to the members on these hosts.
func (d *Cluster) newLook(specs []engine.HostSpec) engine.Look {
	c := engine.Cluster{API: 3, TLS: d.TLS, Auth: d.Auth, Unit: d.installation.Unit}
	for _, spec := range specs {
		c.Members = append(c.Members, spec.Name)
	}
	return runs.ReadOnlyLook(&engine.Program{Cluster: c, Hosts: specs}, runs.Env{Host: d.Pool.Host, Dial: d.Pool.Dial, Kept: &d.Pool.Kept})
}

// readOthers reads the hosts of all members. A list from old data is replaced by that of a member that answers.
func (d *Cluster) readOthers(ctx context.Context) error {
	specs, err := d.reachHosts(ctx)
	if err != nil || d.NotListed == nil {
		return err
	}
	var endpoints []string
	for _, found := range d.Found {
		endpoints = append(endpoints, found.Member.ClientURLs...)
	}
	if len(d.Members) == 1 { // it has been asked
		return nil
	}
	d.Pool.SetCluster(engine.Cluster{Members: lists.Map(specs, func(s engine.HostSpec) string { return s.Name }), DataDirAssumed: true}, specs)
	c, err := etcd.ListMembers(ctx, d.newLook(specs), lists.Union(endpoints))
	if err != nil || d.ID != "" && c.ID != d.ID {
		return nil
	}
	d.setMembers(c)
	_, err = d.reachHosts(ctx)
	return err
}

// nameCluster returns a name that says what the cluster is, and that no other one has: the folders of
// backups and the timers are named after it.
func nameCluster(d inventory.Draft, first engine.Installation) string {
	stem := first.Manager
	if stem == "kubeadm" || strings.HasSuffix(first.Unit, ".static-pod") {
		stem = "kubernetes"
	}
	return strings.TrimSuffix(cmp.Or(stem, findStem(d.Members), "etcd")+"-"+d.ID[:min(len(d.ID), 6)], "-")
}

// findStem returns the words with which the names of all members begin, such as pg-fra of pg-fra-1 and
// pg-fra2; "" if there are none.
func findStem(members []engine.MemberSpec) string {
	var stem []string
	for _, m := range members {
		name, _, _ := strings.Cut(strings.ToLower(m.Name), ".")
		words := strings.FieldsFunc(strings.TrimRight(name, "0123456789"), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
		switch {
		case m.Name == "":
		case stem == nil:
			stem = append([]string{}, words...)
		default:
			n := 0
			for n < min(len(stem), len(words)) && stem[n] == words[n] {
				n++
			}
			stem = stem[:n]
		}
	}
	return strings.Join(stem, "-")
}
