package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Installed finds out which version of etcd the hosts will start.
func Installed() *engine.Type {
	return engine.Define(engine.Spec[installedArgs, []hostVersion, installedResults]{
		Name: "etcd_installed",
		Doc: "Finds out which version of etcd each host will start, from the binary of its unit or the tag of its image. " +
			"A running etcd may be older. An unknown version is a result, not an error.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observeInstalled, Report: reportInstalled, Plan: planInstalled,
	})
}

type installedArgs struct {
	Hosts   []string `play:"hosts,required" doc:"The names of the hosts."`
	Running *string  `play:"running" doc:"The version to assume for hosts whose version is unknown, such as that of the running members; may be empty." default:"none"`
}

type installedResults struct {
	Versions map[string]string `play:"versions" doc:"The version of each host, by its name; empty if unknown."`
	Lowest   string            `play:"lowest" doc:"The lowest of these versions, which all data must be compatible with; empty if none is known."`
}

// hostVersion is the etcd of one host.
type hostVersion struct {
	Host    string
	Version string // "" if unknown
	Source  string // of the version, or why it is unknown
}

func observeInstalled(ctx context.Context, l engine.Look, a installedArgs) ([]hostVersion, error) {
	all, errs := make([]hostVersion, len(a.Hosts)), make([]error, len(a.Hosts))
	var wg sync.WaitGroup
	for i, name := range a.Hosts {
		wg.Go(func() {
			all[i] = hostVersion{Host: name}
			all[i].Version, all[i].Source, errs[i] = installedOn(ctx, l, name)
			if errs[i] != nil && !errors.Is(errs[i], engine.ErrImagined) && ctx.Err() == nil {
				all[i].Source, errs[i] = strings.Join(strings.Fields(errs[i].Error()), " "), nil
			}
		})
	}
	wg.Wait()
	return all, errors.Join(errs...)
}

func installedOn(ctx context.Context, l engine.Look, name string) (version, source string, err error) {
	r, h, err := inspect.ReadStart(ctx, l, name)
	if errors.Is(err, conn.ErrNoUnit) {
		return "", l.Cluster.On(name).Unit + " does not exist", nil
	}
	if err != nil {
		return "", "", err
	}
	return h.Next.Version(ctx, r, nil)
}

func reportInstalled(a installedArgs, all []hostVersion) installedResults {
	r := installedResults{Versions: map[string]string{}}
	for _, i := range all {
		v := cmp.Or(i.Version, plans.ValueOr(a.Running, ""))
		r.Versions[i.Host] = v
		if releases.Minor(v) != "" && (r.Lowest == "" || releases.Compare(v, r.Lowest) < 0) {
			r.Lowest = v
		}
	}
	return r
}

func planInstalled(p engine.Planning, a installedArgs, all []hostVersion) (engine.Planned, installedResults) {
	if !p.Observed {
		return engine.Planned{Summary: "the version of etcd on the hosts"}, installedResults{}
	}
	r := reportInstalled(a, all)
	planned := engine.Planned{Summary: "the version of etcd is unknown on all hosts"}
	if r.Lowest != "" {
		planned.Summary = "etcd " + r.Lowest
	}
	for _, i := range all {
		text := "unknown: " + i.Source
		if i.Version != "" {
			text = fmt.Sprintf("%s (%s)", i.Version, i.Source)
		}
		planned.Details = append(planned.Details, engine.Detail{Name: i.Host, Value: text})
	}
	return planned, r
}
