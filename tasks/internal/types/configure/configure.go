// Package configure has the task type etcd_configure, which changes the settings of an
// etcd member on its host in the places where they are, and the types that undo that or make
// it final. It knows which settings belong to the membership, which of them another member can
// be the model for, and what etcd takes as values. It must not know how settings are found or
// edited, which package etcdunit does. Begin reading at Configure.
package configure

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{Configure(), Undo(), Done(), reviewType()} }

// Configure changes the settings of a member.
func Configure() *engine.Type {
	return engine.Define(engine.Spec[args, state, results]{
		Name: "etcd_configure", Purpose: engine.EditsSettings, DeedOf: args.deed,
		Doc: "Changes the settings of a member on its host: name, URLs, initial cluster and certificate files. Each setting is " +
			"changed where it is defined: in the unit, a drop-in, an environment file, a start script or the configuration file. All other settings, " +
			"comments and lines stay. Settings that already have the right value are not touched. Without a member, only the given settings are changed; " +
			"their names and values are validated against the etcd version on the host. With a version, the settings that it does not support are " +
			"replaced or removed, and the container of a unit gets its image. The unit itself is not restarted.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Surveyed: true, Check: check, Usual: engine.Usual{Seconds: 1},
		Observe: observe, Plan: plans.Saying("write the member's settings", plan), Guard: guard, Apply: apply, Settle: settle, Verify: verify,
		Footprint: footprint,
	})
}

type args struct {
	Member         *etcdclient.ViaMember `play:"member" doc:"The member of a host object, with its name, URLs and certificate files." default:"none: the membership is not touched"`
	InitialCluster *string               `play:"initial_cluster,nosecret" doc:"The members, as name=url separated by commas. Settings for discovery are then removed." default:"unchanged"`
	State          *string               `play:"initial_cluster_state" enum:"new existing" doc:"Whether the member bootstraps a new cluster or joins an existing one." default:"unchanged"`
	Token          *string               `play:"token,nosecret" doc:"The token of the initial cluster." default:"cluster.token"`
	Like           []string              `play:"like,nosecret" doc:"Names of hosts with a member. A host without settings of its own gets the files of the first one that can be read, with its own name and addresses." default:"none"`
	Dropin         *string               `play:"dropin" doc:"The drop-in for a host without settings of its own, usually from a template. It is used if the drop-in of the host in like starts the same command. Further settings of that host are added to it." default:"a copy of that host's"`
	Settings       map[string]string     `play:"settings" doc:"Further settings: flags of etcd without dashes, and their values. Sizes and durations can have a unit, such as 8GiB or 500ms. An empty value removes the setting." default:"none"`
	Version        *string               `play:"version,nosecret" doc:"The version that etcd will run after this, such as 3.6.16." default:"the one that the host has"`
	Keep           bool                  `play:"keep" doc:"Keep copies of the old files on the host, for etcd_configure_undo. etcd_configure_done removes them." default:"false"`
	OnlyToMend     bool                  `play:"only_to_mend" doc:"Without a member: do nothing unless etcd keeps failing because of the given settings, or of their files. restart then says that it can be started." default:"false"`
	Moves          bool                  `play:"moves" doc:"The member keeps its data and only gets other URLs. etcd then ignores the initial cluster, so that is not compared with the member list, and the token is not touched." default:"false"`
	Bootstraps     bool                  `play:"bootstraps" doc:"The member is one of the first of a new cluster, so there is no host to copy from. A missing environment or configuration file is created, and data-dir is set if it is not that of the inventory. settings are validated, and their initial-cluster or discovery flags replace those of the host. dropin is used only if the unit starts the same binary." default:"false"`
	ClientScheme   *string               `play:"client_scheme" enum:"both https" doc:"Without a member: both lets etcd also listen with https wherever it listens for clients with http. https replaces http there, and in the client URLs that it advertises." default:"unchanged"`
	PeerScheme     *string               `play:"peer_scheme" enum:"https" doc:"Without a member: https replaces http in the peer URLs. The member list must have the new ones already." default:"unchanged"`
	DataDir        *string               `play:"data_dir,abspath,nosecret" doc:"Without a member: the directory to which etcd_data_move has moved the member's data. A directory without data is refused." default:"unchanged"`
	DataDropin     *string               `play:"data_dropin" doc:"With data_dir: the text of the drop-in 30-etcdplay-data.conf, from etcd_data_prepare." default:"unchanged"`
	Unit           *string               `play:"unit,unit,nosecret" doc:"The unit that runs etcd." default:"cluster.unit"`
}

func (a args) unit(c engine.Cluster) string { return plans.ValueOr(a.Unit, c.Unit) }

func (a args) deed(unknown map[string]bool) engine.Deed {
	return engine.Deed{Unit: plans.ValueOr(a.Unit, ""), IsVague: unknown["unit"], Edit: engine.Edit{
		Settings:     slices.Sorted(maps.Keys(a.Settings)),
		SetsMember:   a.Member != nil || unknown["member"],
		Bootstraps:   plans.ValueOr(a.State, "") == "new",
		Moves:        a.Moves,
		FitsVersion:  a.Version != nil,
		SwitchesHTTP: a.ClientScheme != nil || a.PeerScheme != nil,
	}}
}

type results struct {
	Changed  bool     `play:"changed" doc:"Whether anything had to be done."`
	Files    []string `play:"files" doc:"The files that had to be changed."`
	Settings []string `play:"settings" doc:"The settings that had to be changed, in the files or by a restart."`
	Restart  bool     `play:"restart" doc:"Whether etcd has to be restarted before it uses the settings: a file was changed, or it does not run with what its files say."`
	Like     string   `play:"like" doc:"The host whose files were copied; empty if the host had settings of its own."`

	ExtraArgs map[string]string `play:"extra_args" doc:"Under kubeadm: the given settings as the manifest has them, empty for one that is removed. kubeadm upgrade keeps them only if its configuration has them."`
}

func (s state) results() results {
	files := lists.Map(s.Edits, func(e edit) string { return e.Path })
	return results{Changed: s.needed(), Files: files, Settings: s.Settings, Restart: s.Restart, Like: s.Like, ExtraArgs: s.ExtraArgs}
}

// check refuses settings of the membership where no member is given: each has its own way.
func check(a args) error {
	if a.Member != nil && (a.ClientScheme != nil || a.PeerScheme != nil) {
		return &engine.ArgError{Arg: "member", Text: "member already has the URLs with their schemes. Remove member, or remove client_scheme and peer_scheme."}
	}
	if err := a.checkBootstrap(); err != nil {
		return err
	}
	if err := cmp.Or(a.checkDataDir(), a.checkSpaces()); err != nil {
		return err
	}
	if err := a.checkVersion(); err != nil || a.Member != nil {
		return err
	}
	if a.InitialCluster != nil || a.State != nil || a.Token != nil || a.Dropin != nil || len(a.Like) > 0 {
		return &engine.ArgError{Arg: "member", Text: "this argument is needed to change the initial cluster. Write member = HOST.member."}
	}
	names := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(a.Settings)) {
		flag := etcdflags.Name(name)
		if other, twice := names[flag]; twice {
			return &engine.ArgError{Arg: "settings", Text: fmt.Sprintf("%s and %s are the same setting. Remove one.", other, name)}
		}
		names[flag] = name
		if advice := etcdflags.Membership(flag); advice != "" {
			return &engine.ArgError{Arg: "settings", Text: fmt.Sprintf("%s cannot be changed like other settings. %s", flag, advice)}
		}
	}
	if state := a.settings()["initial-cluster-state"]; state != "" && state != "existing" {
		return &engine.ArgError{Arg: "settings", Text: `initial-cluster-state can only become "existing": with "new", a member that loses its data starts a separate, empty cluster.`}
	}
	return nil
}

func plan(p engine.Planning, a args, s state) (engine.Planned, results) {
	planned, r := planEdits(p, a, s)
	planned.Unused = explainUnusedDropin(p, a, s)
	planned.Warnings = append(planned.Warnings, warnOfReadableSecrets(p, s)...)
	return planned, r
}

func planEdits(p engine.Planning, a args, s state) (engine.Planned, results) {
	switch {
	case !p.Observed:
		summary := "change the settings of the member where they are defined"
		if a.joins(p.Cluster, p.Host) {
			summary += ", then start it at each boot"
		}
		planned := engine.Planned{Needed: true, Summary: summary, Unknown: []string{"changed", "files", "settings", "restart", "like", "extra_args"}}
		if !p.Unknown["member"] && !p.Sensitive["settings"] {
			planned.Action = a.nameSteps(a.describe(slices.Sorted(maps.Keys(a.settings()))), p.Host)
		}
		return planned, results{}
	case s.Problem != "":
		return engine.Planned{Needed: true, Summary: "cannot be configured"}, s.results()
	case !s.needed() && !s.Restart && a.OnlyToMend:
		return engine.Planned{Summary: "etcd does not fail because of these settings"}, s.results()
	case !s.needed() && s.Restart && a.Member == nil:
		return engine.Planned{Summary: "already configured, but etcd does not run with these settings yet"}, s.results()
	case !s.needed():
		return engine.Planned{Summary: "already configured"}, s.results()
	}
	planned := engine.Planned{Needed: true, Summary: s.summarize(), Action: a.nameSteps(s.steps, p.Host)}
	if s.Like != "" { // the same task may configure that host first, so that fewer of its settings differ
		planned.Unknown = []string{"settings"}
	}
	hasOwnSettings := s.Like == "" && !a.Bootstraps
	for _, e := range s.Edits {
		planned.Diffs = append(planned.Diffs, engine.Diff{
			Path: e.Path, Action: e.action(), Before: e.before, After: e.after, Exists: e.Before != "", Overrides: hasOwnSettings,
		})
	}
	return planned, s.results()
}

// nameSteps returns the action of an edit that leaves the membership alone; else zero.
func (a args) nameSteps(steps []string, host string) engine.Action {
	if a.Member != nil || len(steps) == 0 {
		return engine.Action{}
	}
	return engine.Action{Do: strings.Join(steps, ", ") + " on", Whom: host}
}

// describe says what becomes of given settings: "set quota-backend-bytes to 8GiB", "remove pre-vote".
func (a args) describe(flags []string) (steps []string) {
	switch {
	case len(flags) == 0: // else the same words for all hosts, whose URLs differ; the plan has each line
	case a.PeerScheme != nil:
		return []string{"use https for peers"}
	case plans.ValueOr(a.ClientScheme, "") == "both":
		return []string{"use the certificates, and serve clients with http and https"}
	case a.ClientScheme != nil:
		return []string{"end http for clients"}
	}
	values := a.settings()
	var set, remove []string
	for _, flag := range flags {
		if value := values[flag]; value != "" {
			set = append(set, flag+" to "+value)
		} else {
			remove = append(remove, flag)
		}
	}
	if len(set) > 0 {
		steps = append(steps, "set "+strings.Join(set, ", "))
	}
	if len(remove) > 0 {
		steps = append(steps, "remove "+strings.Join(remove, ", "))
	}
	return steps
}

func (e edit) action() string {
	if e.Before == "" {
		return "create"
	}
	return "update"
}

// summarize says what is done: "like demo-etcd-1: create 2 files, then daemon-reload".
func (s state) summarize() string {
	var steps []string
	for _, action := range []string{"update", "create"} {
		switch n := len(slices.DeleteFunc(slices.Clone(s.Edits), func(e edit) bool { return e.action() != action })); {
		case n == 1 && len(s.Edits) == 1:
			steps = append(steps, action)
		case n == 1:
			steps = append(steps, action+" a file")
		case n > 1:
			steps = append(steps, fmt.Sprintf("%s %d files", action, n))
		}
	}
	if s.staged {
		steps[len(steps)-1] += ", staged until the next start"
	}
	if s.Reload {
		steps = append(steps, "daemon-reload")
	}
	if s.Enable {
		steps = append(steps, "start it at each boot")
	}
	text := strings.Join(steps, ", then ")
	if s.Like != "" {
		text = "like " + s.Like + ": " + text
	}
	return text
}

// guard compares the configuration with the member list: Q16 for a member that joins, Q17
// for any.
func guard(host string, a args, s state, w *world.World) (v world.Verdict) {
	if s.Problem != "" {
		v.Checks = append(v.Checks, world.Check{ID: "can-configure", Text: s.Problem, Help: s.Help})
		return v
	}
	v.Checks = checkQuota(host, s.Quota, &w.Cluster)
	if a.Bootstraps && s.InitialCluster == "" { // the members use discovery
		v.Checks = append(v.Checks, w.Cluster.MayConfigure(s.State).Checks...)
	}
	if s.InitialCluster == "" || a.Member == nil || a.Moves {
		return v
	}
	if s.State == "existing" && w.Cluster.Known {
		v.Checks = append(v.Checks, w.Cluster.MayJoin(s.Name, s.InitialCluster, s.State).Checks...)
	} else {
		v.Checks = append(v.Checks, world.CheckOwnName(s.Name, s.InitialCluster))
	}
	v.Checks = append(v.Checks, w.Cluster.MayConfigure(s.State).Checks...)
	return v
}
