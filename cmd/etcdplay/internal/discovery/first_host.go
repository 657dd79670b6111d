package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// chooseInstallation sets the etcd of the first host. If it has several, they may be members of one cluster.
func (d *Cluster) chooseInstallation(ctx context.Context) (err error) {
	d.installation, err = site.FindInstallation(d.Pool, "")(ctx, d.first)
	if errors.Is(err, conn.ErrUnreachable) || errors.Is(err, conn.ErrRefused) {
		return err
	}
	host, hostErr := d.Pool.HostForPlan(ctx, d.first)
	if hostErr != nil {
		return hostErr
	}
	isChosen := err == nil && (d.installation.Unit != "" || d.installation.Manager != "")
	others := etcdunit.CountRunning(ctx, host)
	if d.installation.Running {
		others--
	}
	if isChosen && others <= 0 {
		return nil
	}
	d.listThere(ctx)
	if isChosen || len(d.there) < 2 {
		return err
	}
	d.ambiguity = err
	d.installation = *cmp.Or(lists.Find(d.there, func(i engine.Installation) bool { return i.Running }), &d.there[0])
	return nil
}

// listThere reads all installations on the first host, once. Without them, the members are looked for on other hosts.
func (d *Cluster) listThere(ctx context.Context) {
	if d.there != nil {
		return
	}
	if host, err := d.Pool.HostForPlan(ctx, d.first); err == nil {
		d.there, _ = etcdunit.ListInstallations(ctx, host)
	}
}

// findOnFirst returns the installations of those members that are on the first host, by their index in Members.
func (d *Cluster) findOnFirst(ctx context.Context) map[int]engine.Installation {
	if len(d.Members) == 1 { // it has answered there, or its data is there
		return map[int]engine.Installation{0: withDefaults(d.installation, d.Members[0])}
	}
	names := lists.Map(d.Members, func(m engine.MemberSpec) string { return HostOfURL(m.PeerURLs) })
	if len(lists.Union(names)) < len(names) || engine.IsComposeService(d.installation.Unit) {
		d.listThere(ctx)
	}
	found := map[int]engine.Installation{}
	for i, m := range d.Members {
		there := lists.Find(append([]engine.Installation{d.installation}, d.there...), func(in engine.Installation) bool { return isSameMember(m, in.Member) })
		isOwnByName := locality.AreOwnURLs(m.PeerURLs) && m.Name != "" && m.Name == d.installation.Member.Name
		if there != nil {
			found[i] = *there
		} else if isOwnByName {
			found[i] = d.installation
		}
	}
	return found
}

// withDefaults returns the installation of a cluster's only member, with the URLs that its settings leave to etcd.
func withDefaults(i engine.Installation, listed engine.MemberSpec) engine.Installation {
	if i.Manager != "" {
		return i
	}
	if engine.IsComposeService(i.Unit) {
		i.Layout = "other"
	}
	m := &i.Member
	fill := func(urls *[]string, otherwise ...string) {
		if *urls == nil {
			*urls = otherwise
		}
	}
	fill(&m.PeerURLs, listed.PeerURLs...)
	fill(&m.ClientURLs, etcdflags.DefaultClientURL)
	fill(&m.ListenPeerURLs, etcdflags.DefaultPeerURL)
	fill(&m.ListenClientURLs, etcdflags.DefaultClientURL)
	return i
}

// lookAtFirst returns the way to the chosen etcd of the first host, and to no other. Its IDs are not known yet, so it is
// treated as one whose IDs prove nothing.
func (d *Cluster) lookAtFirst(endpoints []string) engine.Look {
	i, spec := d.installation, d.first
	spec.Member = i.Member
	spec.Member.PeerURLs = []string{etcdflags.DefaultPeerURL}
	spec.Member.ClientURLs = endpoints
	specs := []engine.HostSpec{spec}
	d.Pool.SetCluster(engine.Cluster{
		Members: []string{spec.Name}, Endpoints: endpoints, Unit: i.Unit, DataDir: i.DataDir, DataDirAssumed: i.DataDir == "" || i.Manager != "",
	}, specs)
	return d.newLook(specs)
}

// listOthers returns the etcd that run on the first host, and are not members.
func (d *Cluster) listOthers() []engine.Installation {
	return lists.Filter(d.there, func(i engine.Installation) bool {
		for _, found := range d.Found {
			if found.Unit == i.Unit && found.DataDir == i.DataDir {
				return false
			}
		}
		return i.Running
	})
}

// DescribeOthers says which etcd was chosen, if the first host also runs one of another cluster. Otherwise it is "".
func (d *Cluster) DescribeOthers() string {
	describe := func(i engine.Installation) string { return cmp.Or(i.Unit, i.DataDir, "a container") }
	others := lists.Map(d.listOthers(), describe)
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("%s runs more than one etcd. This is about that of %s, and not about %s. "+
		"For another one, write an inventory with its unit, data_dir and URLs.", d.address.Host, describe(d.installation), prose.List(others))
}

// nameAfterHost returns the name of a cluster whose ID is the same on every machine; "" for any other cluster.
func (d *Cluster) nameAfterHost() string {
	for _, m := range d.Members {
		name := HostOfURL(m.PeerURLs)
		isService := engine.IsComposeService(d.installation.Unit) && locality.IsBareName(name)
		if name == d.address.Host || !(locality.IsOwnName(name) || isService) {
			return ""
		}
	}
	words := strings.FieldsFunc(strings.ToLower(d.address.Host), func(r rune) bool { return strings.ContainsRune(".:%_-", r) })
	if d.address.port != 0 {
		words = append(words, fmt.Sprint(d.address.port))
	}
	return "etcd-" + strings.Join(words, "-")
}
