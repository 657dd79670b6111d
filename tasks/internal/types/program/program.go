// Package program has the task type etcd_program, which installs another version of etcd on a
// host, and the types that undo that or make it final. etcd_needs and etcd_install give a bare host its first etcd.
// It knows where releases come from, how
// a program takes the place of another one, and how apt and dnf install one. It must not know
// the settings of etcd, nor restart it. Begin reading at Program.
package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{Program(), Send(), Undo(), Done(), needsType(), prepareType()}
}

// Program installs another version of etcd.
func Program() *engine.Type {
	return engine.Define(engine.Spec[args, state, results]{
		Name: "etcd_program",
		Doc: "Installs a version of etcd on a host, where the unit starts it from. " +
			"The member runs it from its next start on: the unit is not restarted, not even by a package. " +
			"The new binary is run with --version before it replaces the old one, gets its owner, mode and capabilities, and the old one is kept for etcd_program_undo. " +
			"Where the binary is a symbolic link, the file that it points to stays as it is, since others may use it. " +
			"If that path has the version in it, such as /opt/etcd/v3.5.35/etcd, the new binary is installed beside it, in /opt/etcd/v3.6.16/etcd, and the link is changed; " +
			"otherwise the binary replaces the link. With a release archive as the source, etcdctl and etcdutl beside etcd are replaced too. " +
			"For a unit that starts a container, only the image is fetched: etcd_configure changes its tag.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Surveyed: true, Timeout: 20 * time.Minute, Check: check,
		DeedOf: func(a args, unknown map[string]bool) engine.Deed {
			return engine.Deed{Unit: plans.ValueOr(a.Unit, ""), IsVague: unknown["unit"]}
		},
		Usual: engine.Usual{Seconds: 1.7, Unsure: true}, Purpose: engine.ReplacesProgram,
		ReachOf: reachOf, Observe: observe, Plan: plans.Saying("install etcd", plan), Guard: guard, Apply: apply, Settle: settle, Verify: verify, Advance: advance,
		Footprint: footprint,
	})
}

type args struct {
	Version string  `play:"version,required,nosecret" doc:"The version to install, such as 3.6.16."`
	Source  *string `play:"source,nosecret" doc:"A binary or a release archive (.tar.gz, .tgz, .zip): a path on the machine that etcdplay runs on, or a URL that this machine can reach. {version} and {arch} (such as amd64) are replaced." default:"the version that the host has kept; else the package that the binary belongs to; else the source in the inventory's install block if that contains {version}; else the release archive of the etcd project"`
	SHA256  *string `play:"sha256,nosecret" doc:"The SHA-256 of the source, or the path or URL of a file SHA256SUMS that has it. A URL needs one." default:"that in SHA256SUMS beside the source"`
	Unit    *string `play:"unit,unit,nosecret" doc:"The unit that runs etcd." default:"cluster.unit"`
}

type results struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	From    string `play:"from" doc:"The version that the unit would have started before; empty if there was none, or if a container does not show it."`
	Running string `play:"running" doc:"The version that ran when the binary was replaced; empty if none was replaced, or if it is unknown."`
	To      string `play:"to" doc:"The version that it starts now."`
	How     string `play:"how" doc:"What was installed: binary, package or image."`
	Restart bool   `play:"restart" doc:"Whether etcd has to be restarted before it runs this version."`

	SHA256  map[string]string `play:"sha256" doc:"The SHA-256 of each binary that was installed, by its name; empty for a package or an image."`
	Package string            `play:"package" doc:"The version of the package that was installed; empty if none was."`
}

var (
	wholeVersion = lazyregexp.New(`^\d+\.\d+\.\d+(-[0-9A-Za-z.]+)?$`)
	placeholder  = lazyregexp.New(`\{[^{}]*\}`)
	digest       = lazyregexp.New(`^[0-9a-fA-F]{64}$`)
)

func check(a args) error {
	if !wholeVersion.MatchString(a.Version) {
		return &engine.ArgError{Arg: "version", Text: fmt.Sprintf("%q is not a version of etcd. Write all three numbers, such as 3.6.16.", a.Version)}
	}
	for name, value := range map[string]*string{"source": a.Source, "sha256": a.SHA256} {
		if value == nil || name == "sha256" && digest.MatchString(*value) {
			continue
		}
		for _, p := range placeholder.FindAllString(*value, -1) {
			if p != "{version}" && p != "{arch}" {
				return &engine.ArgError{Arg: name, Text: fmt.Sprintf("%s is not known. Only {version} and {arch} are replaced.", p)}
			}
		}
		if !isURL(*value) && !path.IsAbs(*value) {
			return &engine.ArgError{Arg: name, Text: fmt.Sprintf("%q is neither an absolute path nor a URL. Start it with / or https://.", *value)}
		}
	}
	if a.SHA256 != nil && a.Source == nil {
		return &engine.ArgError{Arg: "sha256", Text: "sha256 is the checksum of the source. Set source too, or remove sha256."}
	}
	return nil
}

func plan(p engine.Planning, a args, s state) (engine.Planned, results) {
	r := s.results(a)
	r.Running = ""
	planned := engine.Planned{Needed: true, Unknown: []string{"running"}, Action: engine.Action{Do: "install etcd " + a.Version + " on", Whom: p.Host}}
	if p.Unknown["version"] {
		return engine.Planned{Needed: true, Summary: "install etcd", Unknown: []string{"changed", "from", "to", "how", "restart", "sha256", "package", "running"}}, r
	}
	if !p.Observed {
		planned.Summary, planned.Unknown = "install etcd "+a.Version, []string{"changed", "from", "how", "restart", "sha256", "package", "running"}
		return planned, r
	}
	if host := p.World.Hosts[p.Host]; host != nil && host.Program != "" && s.How != image {
		r.From, r.Changed = host.Program, host.Program != a.Version // by a task before
		m := p.World.Cluster.OnHost(p.Host)
		r.Restart = r.Changed || m == nil || m.Version != a.Version
		if !r.Changed {
			r.SHA256, r.Package = map[string]string{}, ""
		}
	}
	switch {
	case s.Problem != "":
		planned.Summary = "cannot be installed"
		return planned, r
	case !r.Changed && s.Image != "":
		return engine.Planned{Summary: "the image " + s.Image + " is there"}, r
	case !r.Changed && s.How == image && a.Source != nil:
		return engine.Planned{Summary: "the image is fetched by the next start; the source is not used"}, r
	case !r.Changed && s.How == image:
		return engine.Planned{Summary: "the image is fetched by the next start"}, r
	case !r.Changed && r.Restart:
		return engine.Planned{Summary: "etcd " + a.Version + " is installed, but does not run yet"}, r
	case !r.Changed:
		return engine.Planned{Summary: "etcd " + a.Version + " is installed"}, r
	case s.How == image:
		planned.Action, planned.Summary = engine.Action{Do: "fetch etcd " + a.Version + " on", Whom: p.Host}, "fetch the image "+s.Image
		return planned, r
	}
	if s.Source == "" { // the host has this version now, but will have another one by then
		planned.Summary, planned.Unknown = fmt.Sprintf("%s -> %s", r.From, a.Version), []string{"how", "sha256", "package", "running"}
		return planned, r
	}
	planned.Summary = fmt.Sprintf("%s -> %s from %s", cmp.Or(r.From, "none"), a.Version, s.Source)
	planned.Details = append(s.describe(r.From), s.Details...)
	if sum := s.Sums["etcd"]; sum != "" {
		planned.Details = append(planned.Details, engine.Detail{Name: "SHA-256 of etcd", Value: sum})
	}
	return planned, r
}

func (s state) results(a args) results {
	r := results{Changed: s.needed(a), From: s.From, To: a.Version, How: s.How, SHA256: map[string]string{}}
	if r.Changed {
		maps.Copy(r.SHA256, s.Sums)
		r.Package, r.Running = s.Owner.Wanted, s.Running
	}
	r.Restart = s.How != image && r.Changed || !s.Active || s.Running != "" && s.Running != a.Version
	return r
}

// footprint has the folders to which programs are sent. A package installs its files itself.
func footprint(_ context.Context, _ engine.Look, _ args, s state) engine.Footprint {
	return engine.FootprintOf(lists.Map(s.Items, func(i item) string { return i.File })...)
}

func guard(_ string, a args, s state, w *world.World) (v world.Verdict) {
	if s.Problem != "" {
		v.Checks = append(v.Checks, world.Check{ID: "can-install", Text: s.Problem, Help: s.Help})
		return v
	}
	return w.Cluster.MayInstall(a.Version)
}

func settle(ctx context.Context, l engine.Look, a args, before state) (engine.Settlement, results, error) {
	now, err := observe(ctx, l, a)
	switch {
	case err != nil:
		return "", results{}, err
	case now.Problem == "" && !now.needed(a):
		return engine.Done, before.results(a), nil
	case now.From != before.From && before.How != image:
		return engine.Conflict, results{}, nil
	case len(ofRun(now.kept, l.RunID)) > 0:
		return engine.Partial, results{}, nil
	}
	return engine.NotDone, results{}, nil
}

func verify(ctx context.Context, l engine.Look, a args, r results) error {
	if !r.Changed {
		return nil // observe has just found all of this
	}
	now, err := observeHost(ctx, l, a.Unit, a.Version, false)
	switch {
	case err != nil:
		return err
	case now.Problem != "":
		return errors.New(now.Problem)
	case now.needed(a) && now.How == image:
		return fmt.Errorf("the image %s is not on %s", now.Image, l.Host.Name())
	case now.needed(a):
		return fmt.Errorf("%s on %s is etcd %s, not %s", now.Program, l.Host.Name(), cmp.Or(now.From, "of an unknown version"), a.Version)
	}
	return nil
}

func advance(host, _ string, a args, _ results, w *world.World) {
	w.SetProgram(host, a.Version)
	w.Cluster.Vague = w.Cluster.Vague || a.Version == "" // it is known only during the run
}

// reachOf says whether anything may be fetched: without a source, that is a release, a package or an image.
func reachOf(a args) engine.Reach {
	if a.Source == nil || isURL(*a.Source) || a.SHA256 != nil && isURL(*a.SHA256) {
		return engine.Reach{Does: "downloads etcd"}
	}
	return engine.Reach{}
}

func isURL(source string) bool {
	return strings.HasPrefix(source, "http://") || strings.HasPrefix(source, "https://")
}
