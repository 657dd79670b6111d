package configure

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

func reviewType() *engine.Type {
	return engine.Define(engine.Spec[reviewArgs, reviewResults, reviewResults]{
		Name: "etcd_review",
		Doc: "Reads the settings of a member of a new cluster. " +
			"It warns if the member accepts writes without credentials or never compacts, or if the inventory has no backup destination. Warnings are a result, not an error.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observeReview, Plan: planReview,
		Report: func(_ reviewArgs, r reviewResults) reviewResults { return r },
	})
}

type reviewArgs struct {
	Member   *etcdclient.ViaMember `play:"member" doc:"The member that etcd_configure is going to write." default:"that of the host's files"`
	Settings map[string]string     `play:"settings" doc:"The settings that etcd_configure is going to write." default:"none"`

	Authenticates bool `play:"authenticates" doc:"Whether the playbook turns authentication on. An auth block in the inventory does not show that." default:"false"`
}

type reviewResults struct {
	Warnings []string `play:"warnings" doc:"The warnings, each with what to do."`
}

func observeReview(ctx context.Context, l engine.Look, a reviewArgs) (r reviewResults, err error) {
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, dropinOf(l.Cluster))
	if err != nil {
		return r, err
	}
	values := map[string]string{}
	for _, flag := range c.Flags() {
		values[flag], _ = c.Value(flag)
	}
	wanted := args{Member: a.Member, Settings: a.Settings}
	if a.Member != nil {
		for _, s := range wanted.membership(l.Cluster, c) {
			values[s.flag] = s.value
		}
	}
	maps.Copy(values, wanted.settings())
	r.Warnings = reviewSettings(values, a.Authenticates)
	if why := c.Unclear(); why != "" && a.Member == nil {
		r.Warnings = []string{"The settings of " + l.Host.Name() + " are not known. Check credentials and compaction by hand, because " + why + "."}
	}
	if len(l.Cluster.Backups) == 0 {
		r.Warnings = append(r.Warnings, "The cluster has no backup destination. Add a backup block to the inventory, then run "+advice.Inline("schedule", "backup")+".")
	}
	return r, nil
}

// reviewSettings returns the warnings about a member with these values of its flags.
func reviewSettings(values map[string]string, authenticates bool) (warnings []string) {
	urls := nextstart.SplitList(values["listen-client-urls"] + "," + values["listen-client-http-urls"])
	hasHTTP := slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "http://") })
	// With a CA certificate, etcd requires client certificates whatever client-cert-auth says.
	requiresCertificates := values["client-cert-auth"] == "true" || values["trusted-ca-file"] != ""
	servesV2, _ := strconv.ParseBool(values["enable-v2"]) // it is off by default
	switch admitsAll := hasHTTP || !requiresCertificates; {
	case admitsAll && !authenticates:
		warnings = append(warnings, "The cluster accepts writes without credentials. To require them, run "+advice.Run("enable-auth")+".")
	case admitsAll && servesV2:
		warnings = append(warnings, "The v2 API accepts writes without credentials. If no client uses it, run "+advice.Run("configure", "set=enable-v2=false")+".")
	}
	if !compacts(values["auto-compaction-retention"]) {
		warnings = append(warnings, "The cluster never compacts. Unless a client such as Kubernetes compacts it, set auto-compaction-retention "+
			"in the settings of the inventory, which "+advice.Run("configure")+" applies.")
	}
	return warnings
}

// compacts reports whether a value of auto-compaction-retention, a number or a duration, turns compaction on.
func compacts(retention string) bool {
	if n, err := strconv.Atoi(retention); err == nil {
		return n > 0
	}
	d, err := time.ParseDuration(retention)
	return err == nil && d > 0
}

func planReview(p engine.Planning, _ reviewArgs, r reviewResults) (engine.Planned, reviewResults) {
	planned := engine.Planned{Summary: "credentials, compaction and backups"}
	if !p.Observed {
		return planned, r
	}
	planned.Summary += ": " + prose.Count(len(r.Warnings), "warning")
	for _, warning := range r.Warnings {
		title, remedy, _ := strings.Cut(warning, ". ")
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{Summary: title, Detail: remedy})
	}
	return planned, r
}
