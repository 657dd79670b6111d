package bootstrap

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/v2data"
)

func packageType() *engine.Type {
	return engine.Define(engine.Spec[struct{}, packageResults, packageResults]{
		Name: "etcd_package",
		Doc: "Finds out whether the etcd of a host is a cluster by itself, as after the installation of a package, and whether it was used. " +
			"It asks the process on that host, because all such clusters have the same IDs.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observePackage, Plan: planPackage,
		Report: func(_ struct{}, r packageResults) packageResults { return r },
	})
}

type packageResults struct {
	Alone    bool   `play:"alone" doc:"Whether etcd runs on the host, and answers as a cluster of one member. If not, the other results are empty."`
	Packaged bool   `play:"packaged" doc:"Whether that member is listed with a default peer URL, such as http://localhost:2380."`
	Used     bool   `play:"used" doc:"Whether it has ever had a key, has a user or a lease, or does not say."`
	Contents string `play:"contents" doc:"What it holds, such as \"6 keys at revision 3\"."`
	Endpoint string `play:"endpoint" doc:"The client URL at which it answers on its own host."`
}

func observePackage(ctx context.Context, l engine.Look, _ struct{}) (r packageResults, err error) {
	h, err := inspect.Read(ctx, l.Host, l.Cluster)
	if err != nil || h.Unit.ActiveState != "active" {
		return r, err
	}
	start := h.Now
	if h.Process == nil {
		start = h.Next
	}
	endpoints := listOwnEndpoints(start)
	if len(endpoints) == 0 {
		return r, nil
	}
	l.Dial, l.Kept = l.Host.Dial, nil // a connection that was kept for localhost may lead to another host
	all := etcd.ListInstances(ctx, l, endpoints)
	if len(all) != 1 || len(all[0].Members) != 1 {
		return r, ctx.Err()
	}
	found := all[0]
	v2, err := v2data.Read(ctx, l.Host, inspect.FindDirs(start, l.Cluster.DataDir))
	r = packageResults{
		Alone: true, Packaged: found.HasDefaultIdentity(), Used: !found.IsUnused || v2.Keys > 0, Endpoint: found.Endpoints[0],
		Contents: fmt.Sprintf("%s at revision %d", prose.Count(int(found.Keys), "key"), found.Revision),
	}
	if found.Keys < 0 {
		r.Contents = "keys that cannot be counted"
	}
	if v2.Keys > 0 {
		r.Contents += ", and " + prose.Count(v2.Keys, "v2 key") + ", which no snapshot has"
	}
	return r, err
}

// listOwnEndpoints returns the URLs at which a host reaches the etcd with these settings. An advertised URL may lead to
// another host, so it is used only if the certificate needs its name.
func listOwnEndpoints(start etcdunit.Start) (all []string) {
	for text := range strings.SplitSeq(start.Effective("listen-client-urls"), ",") {
		scheme, _, _ := strings.Cut(text, "://")
		address, err := dialAddr(text)
		if err == nil && strings.HasPrefix(scheme, "http") {
			all = lists.AppendNew(all, scheme+"://"+address)
		}
	}
	_, advertised := start.AdvertisedURLs()
	return lists.AppendNew(all, lists.Filter(advertised, func(u string) bool { return strings.HasPrefix(u, "https:") })...)
}

func planPackage(p engine.Planning, _ struct{}, r packageResults) (engine.Planned, packageResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Summary: "whether etcd is a cluster by itself here"}, r
	case r.Alone:
		return engine.Planned{Summary: "a cluster of one member, with " + r.Contents}, r
	}
	return engine.Planned{Summary: "no cluster of one member answers here"}, r
}
