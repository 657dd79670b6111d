package clustercmd

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/drift"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// searchPatience limits the search for etcd on hosts, some of which may be switched off.
const searchPatience = 10 * time.Second

// readDriftFacts checks the listed hosts, and those that have a member although they are not listed.
func readDriftFacts(ctx context.Context, ui *console.Console, target site.Target, path string) (drift.Facts, error) {
	defer ui.EndWork()
	ui.ShowWork("looking for the members")
	f := checkFlags{Target: target, isUrgent: true}
	t, err := targetOfInventory(ctx, ui, f, path, nil)
	if err != nil {
		return drift.Facts{}, err
	}
	defer func() { t.close() }()
	listed, endpoints := t.look.Cluster.Members, t.endpoints
	include := func(hosts []string) error {
		if slices.Equal(hosts, f.unlisted) {
			return nil
		}
		f.unlisted = hosts
		wider, err := targetOfInventory(ctx, ui, f, path, nil)
		if err == nil {
			t.close()
			t = wider
		}
		return err
	}
	live := etcd.Survey(ctx, t.look, t.endpoints)
	if scheme := t.findOtherScheme(ctx, live); scheme != "" {
		facts := t.driftFacts(check.Report{})
		facts.OtherScheme = scheme
		return facts, nil
	}
	if !live.Known && t.look.Cluster.ID != "" { // without the ID, any etcd on a spare host would be taken for the cluster
		if err := include(slices.Sorted(maps.Keys(t.findRunning(ctx, t.spares)))); err != nil {
			return drift.Facts{}, err
		}
		if len(f.unlisted) > 0 {
			live = etcd.Survey(ctx, t.look, t.endpoints)
		}
	}
	if err := include(listUnlisted(live, listed)); err != nil {
		return drift.Facts{}, err
	}
	report, err := checkPatiently(ctx, ui, f, t)
	if err != nil {
		return drift.Facts{}, err
	}
	facts := t.driftFacts(report)
	facts.Wanted.Members, facts.Wanted.Endpoints, facts.Notes = listed, endpoints, t.readNotes(ctx)
	return facts, nil
}

// findRunning returns, by host, the installations whose etcd runs with a member's settings.
func (t *checkTarget) findRunning(ctx context.Context, specs []engine.HostSpec) map[string]engine.Installation {
	ctx, cancel := context.WithTimeout(ctx, searchPatience)
	defer cancel()
	found, _ := site.ReadInstallations(ctx, specs, searchPatience/5, site.FindInstallation(t.pool, "")) // the check reports unread hosts
	maps.DeleteFunc(found, func(_ string, i engine.Installation) bool { return !i.Running || !i.HasMember() })
	return found
}

// findOtherScheme returns drift.Facts.OtherScheme. It asks the hosts, because a request with http could disclose the credentials.
func (t *checkTarget) findOtherScheme(ctx context.Context, live world.Cluster) string {
	if live.Known {
		return ""
	}
	running := slices.Collect(maps.Values(t.findRunning(ctx, t.hosts)))
	urls := lists.FlatMap(running, func(i engine.Installation) []string {
		return slices.Concat(i.Member.ClientURLs, i.Member.ListenClientURLs)
	})
	served := listSchemes(urls)
	if len(served) != 1 || slices.Contains(listSchemes(t.endpoints), served[0]) {
		return ""
	}
	return served[0]
}

func listSchemes(urls []string) []string {
	return lists.Filter([]string{"http", "https"}, func(scheme string) bool {
		return slices.ContainsFunc(urls, func(url string) bool { return strings.HasPrefix(url, scheme+":") })
	})
}

func listUnlisted(live world.Cluster, listed []string) []string {
	if !live.Known {
		return nil
	}
	hosts := lists.Union(lists.Map(live.Members, func(m world.Member) string { return m.Host }))
	return lists.Without(hosts, append([]string{""}, listed...)...)
}

// driftFacts returns the facts without the notes of the hosts.
func (t *checkTarget) driftFacts(report check.Report) drift.Facts {
	return drift.Facts{
		Wanted: t.look.Cluster, Hosts: t.allHosts, Others: t.others, Report: report, Selection: t.naming.Select,
		IsOwn: func(runID string) bool {
			_, err := runs.OpenRun(t.look.StateDir, runID)
			return err == nil
		},
	}
}
