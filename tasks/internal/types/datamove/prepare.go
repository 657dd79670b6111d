package datamove

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Prepare checks that a member's data can be moved to a directory, and creates that directory.
func Prepare() *engine.Type {
	return engine.Define(engine.Spec[prepareArgs, prepareState, prepareResults]{
		Name: "etcd_data_prepare",
		Doc: "Checks that the member's data can be moved to another directory, and creates that directory with the owner and mode of the current one. " +
			"It refuses a mount that would not return after a reboot, too little free space, a directory with other content, " +
			"a directory that etcd's user or unit cannot reach, settings that cannot be edited, and etcd in a container. " +
			"etcd keeps running. The task does nothing if the member uses that directory already.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Surveyed: true, Usual: engine.Usual{Seconds: 1},
		Check: checkPrepare, Observe: observePrepare, Plan: plans.Preparing("prepare the new data directory", planPrepare), Guard: guardPrepare, Apply: applyPrepare,
		Settle: settlePrepare, Verify: verifyPrepare, Advance: advancePrepare,
		Footprint: func(_ context.Context, _ engine.Look, a prepareArgs, _ prepareState) engine.Footprint {
			return plans.OwnerFootprint(memberIn(a.To))
		},
	})
}

type prepareArgs struct {
	To string `play:"to,required,abspath,nosecret" doc:"The new data directory. Its parent directory must exist."`
}

type prepareResults struct {
	Moves     bool   `play:"moves" doc:"Whether the data has to be moved; false if the member uses the new directory already."`
	From      string `play:"from" doc:"The current data directory, without symbolic links."`
	Dropin    string `play:"dropin" doc:"A drop-in with which the unit waits for the file system of the new directory, and may write there. It is for data_dropin of etcd_configure."`
	Inventory bool   `play:"inventory" doc:"Whether the inventory states another data_dir for this host, and has to be corrected after the move."`
}

type prepareState struct {
	Results prepareResults `json:"results"`
	Attr    conn.Attr      `json:"attr"`  // of the current data directory
	Ready   bool           `json:"ready"` // the new directory has Attr and the marker

	refusal    *refusal
	size       int64  // in bytes
	mountPoint string // of the new directory
	isSameDisk bool
	walDir     string // if it stays behind
	version    string // that the next start would run; "" if it is not known
}

// plainPath matches what needs no quoting in a unit, an environment file, a script or YAML.
var plainPath = lazyregexp.New(`^[\w./-]+$`)

// systemDirs are emptied by the system, or belong to its packages.
var systemDirs = []string{"/tmp", "/var/tmp", "/run", "/var/run", "/dev", "/proc", "/sys", "/boot", "/etc", "/usr", "/bin", "/sbin", "/lib", "/lib64", "/var/lib/systemd"}

func checkPrepare(a prepareArgs) error {
	wrong := func(text string) error { return &engine.ArgError{Arg: "to", Text: fmt.Sprintf("%q %s", a.To, text)} }
	switch {
	case !plainPath.MatchString(a.To):
		return wrong("would need quoting in etcd's settings. Use only letters, digits, dots, dashes and underscores.")
	case slices.ContainsFunc(systemDirs, func(dir string) bool { return isWithin(a.To, dir) }):
		return wrong("is in a directory that the system empties or manages. Choose a directory on the new disk, such as /mnt/ssd/etcd.")
	case strings.Count(a.To, "/") < 2:
		return wrong("is directly below the root directory, where a restore cannot work. Use a directory in it, such as " + path.Join(a.To, "etcd") + ".")
	}
	return nil
}

func observePrepare(ctx context.Context, l engine.Look, a prepareArgs) (s prepareState, err error) {
	err = s.inspect(ctx, l, a.To)
	if errors.As(err, &s.refusal) {
		return s, nil
	}
	return s, err
}

func planPrepare(p engine.Planning, a prepareArgs, s prepareState) (engine.Planned, prepareResults) {
	switch {
	case !p.Observed:
		summary := "check and create " + plans.ShowArg(p, "to", a.To)
		return engine.Planned{Needed: true, Summary: summary, Unknown: []string{"moves", "from", "dropin", "inventory"}}, s.Results
	case s.refusal != nil:
		return engine.Planned{Needed: true, Summary: "the data cannot be moved to " + a.To}, s.Results
	case !s.Results.Moves:
		return engine.Planned{Summary: "the data is in " + a.To + " already"}, s.Results
	}
	planned := engine.Planned{Needed: !s.Ready, Summary: fmt.Sprintf("%s, on the file system %s, for %s of data", a.To, s.mountPoint, size.Format(s.size))}
	warn := func(summary, detail string, args ...any) {
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{Summary: summary, Detail: fmt.Sprintf(detail, args...)})
	}
	if s.isSameDisk {
		warn("The data stays on the same file system", "On %s, %s is on the same file system as %s. If you meant another disk, mount it first.", p.Host, a.To, s.Results.From)
	}
	if s.walDir != "" {
		warn("The WAL is not moved", "On %s, wal-dir keeps the WAL in %s. Only the database moves, and each write still waits for the disk of the WAL.", p.Host, s.walDir)
	}
	return planned, s.Results
}

func guardPrepare(host string, _ prepareArgs, s prepareState, w *world.World) (v world.Verdict) {
	if r := s.refusal; r != nil {
		v.Checks = append(v.Checks, world.Check{ID: r.id, Text: "on " + host + ", " + r.why, Help: r.help})
		return v
	}
	m := w.Cluster.OnHost(host)
	if m != nil && m.Version != "" && s.version != "" && world.Release(m.Version) != world.Release(s.version) {
		v.Checks = append(v.Checks, plans.Check("same-release", false, "reinstall the cluster's etcd version: "+advice.Run("upgrade-member", "member="+host, "to="+m.Version),
			"%s runs etcd %s, but would start %s after the move", host, m.Version, s.version))
	}
	return v
}

func applyPrepare(ctx context.Context, h engine.Hands, a prepareArgs, s prepareState) (prepareResults, error) {
	if s.refusal != nil {
		return s.Results, engine.Definite(s.refusal)
	}
	if !s.Results.Moves || s.Ready {
		return s.Results, nil
	}
	if err := h.Host.Mkdir(ctx, a.To, conn.Attr{Owner: s.Attr.Owner}); err != nil {
		return s.Results, err
	}
	if _, err := (preserve.Directory{Path: a.To, Old: s.Results.From}).Inherit(ctx, h.Host); err != nil {
		return s.Results, err
	}
	if err := h.Host.Mkdir(ctx, a.To, s.Attr); err != nil {
		return s.Results, err
	}
	return s.Results, h.Host.WriteFile(ctx, memberIn(a.To), conn.TextFile(rawformat.MoveMarker(s.Results.From, h.RunID), conn.Attr{Mode: 0o644}))
}

func settlePrepare(ctx context.Context, l engine.Look, a prepareArgs, before prepareState) (engine.Settlement, prepareResults, error) {
	if !before.Results.Moves {
		return engine.Done, before.Results, nil
	}
	isReady, err := isReady(ctx, l.Host, a.To, before.Attr)
	return plans.Settlement(isReady, false), before.Results, err
}

func verifyPrepare(ctx context.Context, l engine.Look, a prepareArgs, r prepareResults) error {
	if !r.Moves {
		return nil
	}
	old, err := l.Host.Stat(ctx, r.From)
	if err != nil {
		return err
	}
	isReady, err := isReady(ctx, l.Host, a.To, attrOf(old))
	if err == nil && !isReady {
		return fmt.Errorf("%s does not have the owner and mode of %s; its file system may not support them", a.To, r.From)
	}
	return err
}

func advancePrepare(host, _ string, a prepareArgs, _ prepareResults, w *world.World) {
	if a.To != "" {
		w.Host(host).MarkPresent(memberIn(a.To))
	}
}

func attrOf(dir conn.Info) conn.Attr {
	return conn.Attr{Mode: dir.Mode.Perm(), Owner: dir.Owner, Group: dir.Group}
}

// isReady reports whether dir has this owner and mode, and the marker.
func isReady(ctx context.Context, r conn.Reader, dir string, want conn.Attr) (bool, error) {
	found, err := pathstate.Read(ctx, r, pathstate.Of, dir, memberIn(dir))
	if err != nil {
		return false, err
	}
	has := conn.Attr{Mode: found[0].Mode.Perm(), Owner: found[0].Owner, Group: found[0].Group}
	return has == want && isMarker(found[1]), nil
}

func isMarker(member pathstate.State) bool { return member.Exists && member.Mode.IsRegular() }
