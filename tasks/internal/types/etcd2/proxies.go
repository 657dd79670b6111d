package etcd2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func proxiesType() *engine.Type {
	return engine.Define(engine.Spec[proxiesArgs, proxiesResults, proxiesResults]{
		Name: "etcd2_proxies",
		Doc: "Finds the etcd proxies among the units of a host (v2 proxy, grpc-proxy, gateway), and says what each needs after the members of the cluster have changed. " +
			"It changes nothing.",
		Effect:    engine.Read,
		Where:     engine.OnHost,
		Usual:     engine.Usual{Seconds: 0.2},
		Retryable: true,
		Observe:   observeProxies,
		Report:    func(_ proxiesArgs, s proxiesResults) proxiesResults { return s },
		Plan: func(p engine.Planning, _ proxiesArgs, s proxiesResults) (engine.Planned, proxiesResults) {
			if !p.Observed {
				return engine.Planned{Summary: "proxies of etcd"}, s
			}
			planned := engine.Planned{Summary: prose.Count(len(s.Proxies), "proxy") + " of etcd"}
			for _, x := range s.Proxies {
				planned.Details = append(planned.Details, engine.Detail{Name: x.Unit, Value: x.Kind + ": " + x.Needs})
			}
			return planned, s
		},
	})
}

// proxiesArgs is the arguments of etcd2_proxies.
type proxiesArgs struct {
	Units []string `play:"units" default:"cluster.unit, and every unit file with etcd or proxy in its name" doc:"Other units to check."`
}

// proxiesResults is the results of etcd2_proxies.
type proxiesResults struct {
	Proxies []proxyUnit `play:"proxies" doc:"The units that are proxies, by name."`
}

// proxyUnit is a unit that forwards clients to the cluster.
type proxyUnit struct {
	Unit      string `play:"unit"`
	Kind      string `play:"kind"` // v2 proxy, grpc-proxy, gateway
	Active    bool   `play:"active"`
	Endpoints string `play:"endpoints"` // in its settings; empty if there are none
	Needs     string `play:"needs"`     // what to do after the members have changed
}

// unitDirs are the folders of installed unit files.
var unitDirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

func observeProxies(ctx context.Context, l engine.Look, a proxiesArgs) (proxiesResults, error) {
	var s proxiesResults
	names := append([]string{l.Cluster.Unit}, a.Units...)
	for _, dir := range unitDirs {
		infos, err := l.Host.ReadDir(ctx, dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return s, err
		}
		for _, i := range infos {
			name := path.Base(i.Path)
			if strings.HasSuffix(name, ".service") && !strings.Contains(name, "@") && (strings.Contains(name, "etcd") || strings.Contains(name, "proxy")) {
				names = append(names, name)
			}
		}
	}
	for _, name := range lists.Without(lists.Union(names), "") {
		u, err := l.Host.Unit(ctx, name)
		switch {
		case errors.Is(err, conn.ErrNoUnit):
			continue
		case err != nil:
			return s, err
		}
		env, err := etcdunit.Environment(ctx, l.Host, u)
		if err != nil {
			return s, fmt.Errorf("environment of %s: %w", name, err)
		}
		if x := detectProxy(u, env); x != nil {
			s.Proxies = append(s.Proxies, *x)
		}
	}
	slices.SortFunc(s.Proxies, func(a, b proxyUnit) int { return strings.Compare(a.Unit, b.Unit) })
	return s, nil
}

// detectProxy describes the unit if it is a proxy; else it is nil. env is the unit's
// environment.
func detectProxy(u conn.Unit, env map[string]string) *proxyUnit {
	var words []string
	for _, argv := range u.ExecStart {
		for _, w := range argv {
			if name, ok := strings.CutPrefix(w, "$"); ok {
				words = append(words, strings.Fields(env[strings.Trim(name, "{}")])...)
				continue
			}
			words = append(words, w)
		}
	}
	x := &proxyUnit{Unit: u.Name, Active: u.ActiveState == "active"}
	setting := func(flag, variable string) string {
		for i, w := range words {
			name, value, valued := strings.Cut(strings.TrimLeft(w, "-"), "=")
			switch {
			case name != flag || !strings.HasPrefix(w, "-"):
			case valued:
				return value
			case i+1 < len(words):
				return words[i+1]
			}
		}
		return env[variable]
	}
	switch {
	case slices.Contains(words, "grpc-proxy"):
		x.Kind, x.Endpoints = "grpc-proxy", setting("endpoints", "ETCD_ENDPOINTS")
		x.Needs = "set --endpoints to the new members and restart it; it follows changes by itself only with --endpoints-auto-sync-interval"
	case slices.Contains(words, "gateway"):
		x.Kind, x.Endpoints = "gateway", setting("endpoints", "ETCD_ENDPOINTS")
		x.Needs = "set --endpoints to the new members and restart it; it never follows changes by itself"
	default:
		mode := setting("proxy", "ETCD_PROXY")
		if mode != "on" && mode != "readonly" {
			return nil
		}
		dir := cmp.Or(setting("data-dir", "ETCD_DATA_DIR"), "its data directory")
		x.Kind, x.Endpoints = "v2 proxy", setting("initial-cluster", "ETCD_INITIAL_CLUSTER")
		x.Needs = fmt.Sprintf("it follows changes by itself (--proxy-refresh-interval) while one of the members that it knows remains; otherwise stop it, "+
			"move %s/proxy/cluster away, set --initial-cluster to the new members, and start it", dir)
	}
	return x
}
