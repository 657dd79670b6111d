package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Dropin writes or removes a drop-in of a unit.
func Dropin() *engine.Type {
	return engine.Define(engine.Spec[dropinArgs, dropinState, dropinResults]{
		Name: "systemd_dropin", Purpose: engine.WritesDropin, DeedOf: dropinArgs.deed,
		Doc: "Writes or removes a drop-in of a unit, reloads systemd, and checks that the drop-in takes effect and no later " +
			"one overrides it. The unit itself is not restarted. If it is masked, systemd reads the drop-in once it is " +
			"unmasked. A drop-in that configures a member of the cluster is first compared with the member list.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Surveyed: true, Writes: []string{"unit", "name", "runtime"},
		Usual: engine.Usual{Seconds: 0.4},
		Sets:  []string{"unit", "name", "runtime"}, Gone: goneDropin,
		Check: checkDropin, Observe: observeDropin, Plan: plans.Saying("change a drop-in", planDropin), Guard: guardDropin, Apply: applyDropin,
		Settle: settleDropin, Verify: verifyDropin, Advance: advanceDropin,
		Footprint: footprintOfDropin,
	})
}

type dropinArgs struct {
	Unit    string  `play:"unit,cluster,unit,nosecret" doc:"The unit, with its suffix."`
	Name    string  `play:"name,required,filename,nosecret" doc:"The file's name, which must end in .conf. Drop-ins take effect in the order of their names."`
	Content *string `play:"content" doc:"The file's content; required unless state is absent. With null and state = \"present\", the file is left as it is: for playbooks in which a site may set the content." default:"none"`
	State   *string `play:"state" enum:"present absent" doc:"Whether the drop-in should exist." default:"present"`
	Runtime bool    `play:"runtime" doc:"Write it to /run, which is cleared at the next boot, instead of /etc." default:"false"`
}

func (a dropinArgs) deed(unknown map[string]bool) engine.Deed {
	d := engine.Deed{Unit: a.Unit, IsVague: unknown["unit"], IsEmpty: a.keeps() && !unknown["content"]}
	lacksPath := unknown["unit"] || unknown["name"] || unknown["runtime"]
	if !d.IsEmpty && !lacksPath && !unknown["state"] {
		d.File = a.path()
	}
	return d
}

func (a dropinArgs) absent() bool { return a.State != nil && *a.State == "absent" }

// keeps reports whether the file is left as it is. Where the content is not known yet, it
// is nil too.
func (a dropinArgs) keeps() bool { return a.Content == nil && !a.absent() }

func (a dropinArgs) content() string {
	if a.Content == nil || a.absent() {
		return ""
	}
	return *a.Content
}

// path is the drop-in's file. If both /etc and /run have one of the same name, the
// one in /etc counts.
func (a dropinArgs) path() string {
	dir := "/etc/systemd/system"
	if a.Runtime {
		dir = "/run/systemd/system"
	}
	return path.Join(dir, a.Unit+".d", a.Name)
}

type dropinResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Path    string `play:"path" doc:"The file."`
	SHA256  string `play:"sha256" doc:"The SHA-256 of its content; empty if it is absent."`
	Kept    bool   `play:"kept" doc:"Whether the file was left as it is because content is null."`
}

func (a dropinArgs) results(changed bool) dropinResults {
	r := dropinResults{Changed: changed, Path: a.path()}
	if !a.absent() {
		r.SHA256 = conn.HashText(a.content())
	}
	return r
}

// unchanged is the results where the file is left as it is.
func (a dropinArgs) unchanged(s dropinState) dropinResults {
	return dropinResults{Path: a.path(), SHA256: string(s.SHA256), Kept: true}
}

// dropinMode makes a drop-in readable for all, since systemd shows its content anyway.
const dropinMode fs.FileMode = 0o644

type dropinState struct {
	Exists     bool        `json:"exists"`
	SHA256     secret.Sum  `json:"sha256"` // of the file that is there; "" if none is
	Mode       fs.FileMode `json:"mode"`
	Dir        bool        `json:"dir"`  // the unit's folder of drop-ins is there
	Load       string      `json:"load"` // LoadState; "" if not observed
	Loaded     bool        `json:"loaded"`
	NeedReload bool        `json:"need_reload"`
	Masked     bool        `json:"masked,omitempty"` // so systemd reads the drop-in once the unit is unmasked
	// NoEffect is the reason why the drop-in would have no effect: another one hides
	// it, or a later one overrides it. "" if it takes effect.
	NoEffect string `json:"undone"`
	// Configures reports that the cluster's members run as this unit.
	Configures bool `json:"configures"`
	// Member is what a member would start with after the drop-in is written; nil if that
	// cannot be determined yet.
	Member *membership `json:"member,omitempty"`
	// Obstacles are the reasons why such a member could not start on this host at all.
	Obstacles []string `json:"obstacles,omitempty"`
	Before    string   `json:"-"` // the content; it may have secrets, so it is not recorded
	// Imagined reports that the plan writes the file first, so that its mode and what
	// systemd has read are not known.
	Imagined bool `json:"-"`
}

func checkDropin(a dropinArgs) error {
	switch {
	case !strings.HasSuffix(a.Name, ".conf"):
		return &engine.ArgError{Arg: "name", Text: fmt.Sprintf("systemd ignores drop-ins whose name does not end in .conf. Write %q.", a.Name+".conf")}
	case a.absent() && a.Content != nil:
		return &engine.ArgError{Arg: "content", Text: "A drop-in with state = \"absent\" has no content. Remove this argument."}
	case a.absent():
		return nil
	case a.Content == nil && a.State == nil:
		return &engine.ArgError{Arg: "content", Text: "Set the content of the drop-in, or state = \"absent\". To leave the file as it is, write state = \"present\"."}
	case a.keeps():
		return nil
	}
	if _, err := parseDropin(*a.Content); err != nil {
		return &engine.ArgError{Arg: "content", Text: err.Error() + "."}
	}
	return nil
}

func observeDropin(ctx context.Context, l engine.Look, a dropinArgs) (s dropinState, err error) {
	if a.keeps() {
		content, err := l.Host.ReadFile(ctx, a.path())
		if errors.Is(err, fs.ErrNotExist) {
			return s, nil
		}
		return dropinState{Exists: err == nil, SHA256: secret.Sum(conn.HashText(string(content)))}, err
	}
	if traits := etcdunit.TraitsOf(a.Unit); !traits.IsUnit {
		return s, fmt.Errorf("%s is %s, which has no drop-ins; change its settings with etcd_configure", a.Unit, traits.Kind)
	}
	v, err := viewDropin(ctx, l.Host, a)
	if err != nil {
		return s, err
	}
	s, err = v.toState(l.Cluster, a)
	if err != nil {
		return s, err
	}
	changesSettings := s.Configures && s.Load == "loaded" && a.content() != "" && !s.written(a)
	if !changesSettings {
		return s, nil
	}
	return s, s.readMember(ctx, l, a)
}

// toState converts the view to the state that a plan and the journal keep.
func (v *dropinView) toState(c engine.Cluster, a dropinArgs) (s dropinState, err error) {
	s.Configures = c.Unit == a.Unit
	if v.noUnit {
		s.Load = "not-found"
	} else {
		s.Load, s.NeedReload = v.unit.LoadState, v.unit.NeedDaemonReload
		s.Masked = etcdunit.IsMasked(v.unit)
		s.Loaded = slices.Contains(v.unit.DropInPaths, a.path())
		if err := v.checkEffective(a); errors.Is(err, errNoEffect) {
			s.NoEffect = err.Error()
		} else if err != nil {
			return s, err
		}
	}
	if v.folder.Err == nil {
		s.Dir = v.folder.Info.Mode.IsDir()
	} else if !errors.Is(v.folder.Err, fs.ErrNotExist) {
		return s, v.folder.Err
	}
	switch i := v.file.Info; {
	case errors.Is(v.file.Err, fs.ErrNotExist):
		return s, nil
	case v.file.Err != nil:
		return s, v.file.Err
	case !i.Mode.IsRegular():
		return s, fmt.Errorf("%s is not a regular file (%s). Check it, and remove it by hand", a.path(), i.Mode)
	default:
		content := string(v.content.Data)
		s.Exists, s.Mode, s.Before, s.SHA256 = true, i.Mode.Perm(), content, secret.Sum(conn.HashText(content))
		s.Imagined = i.Inode == 0
		return s, v.content.Err
	}
}

// written reports whether the file is as wanted.
func (s dropinState) written(a dropinArgs) bool {
	if a.absent() {
		return !s.Exists
	}
	return s.Exists && string(s.SHA256) == conn.HashText(a.content()) && (s.Mode == dropinMode || s.Imagined)
}

// loaded reports whether systemd has read the current drop-in and applies it, or need not: the
// unit is missing, or masked until systemd has read it.
func (s dropinState) loaded(a dropinArgs) bool {
	if s.Load != "loaded" || s.Masked || s.Imagined {
		return true
	}
	return !s.NeedReload && s.NoEffect == "" && s.Loaded == !a.absent()
}

// loadedBefore reports whether an earlier task of the plan has systemd read its files again, so
// that it will have read this one too.
func loadedBefore(p engine.Planning, s dropinState) bool {
	h := p.World.Hosts[p.Host]
	return h != nil && h.Reloaded && !s.NeedReload && s.NoEffect == ""
}

func planDropin(p engine.Planning, a dropinArgs, s dropinState) (engine.Planned, dropinResults) {
	planned, r := planContent(p, a, s)
	if !p.Unknown["name"] && !p.Unknown["unit"] {
		planned.Also = "write the drop-in " + a.Name + " of " + a.Unit
		if a.absent() {
			planned.Also = "remove the drop-in " + a.Name + " of " + a.Unit
		}
	}
	if p.Sensitive["content"] {
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{
			Summary: "Sensitive content in a drop-in",
			Detail: "systemd shows the settings of a unit to every user of the host, whatever the file's mode. " +
				"Write the secret with a task of type file, and name that file in EnvironmentFile= or LoadCredential=.",
		})
	}
	isSumOfOldSecret := secret.InFile(s.Before) && r.SHA256 == string(s.SHA256)
	if secret.InFile(a.content()) || isSumOfOldSecret {
		planned.Secrets = []string{r.SHA256}
	}
	return planned, r
}

func planContent(p engine.Planning, a dropinArgs, s dropinState) (engine.Planned, dropinResults) {
	r := a.results(true)
	if p.Unknown["unit"] || p.Unknown["name"] || p.Unknown["runtime"] || p.Unknown["state"] {
		return engine.Planned{Needed: true, Summary: "drop-in (known during the run), then daemon-reload", Unknown: []string{"changed", "path", "sha256", "kept"}}, r
	}
	if a.keeps() && !p.Unknown["content"] {
		planned := engine.Planned{Summary: "left as it is, since its content is null"}
		if !p.Observed {
			planned.Unknown = []string{"sha256"}
		}
		return planned, a.unchanged(s)
	}
	diff := &engine.Diff{Path: a.path(), Before: s.Before, After: a.content(), Exists: s.Exists, Removed: a.absent(), Overrides: true}
	planned := engine.Planned{Needed: true, Diff: diff}
	if p.Unknown["content"] {
		planned.Diff, planned.Unknown = nil, []string{"changed", "sha256", "kept"}
		planned.Details = []engine.Detail{{Name: "path", Value: a.path()}}
		planned.Summary = "write, then daemon-reload"
		return planned, r
	}
	same := diff.Exists == !a.absent() && diff.Before == diff.After
	switch {
	case !p.Observed:
		planned.Diff, planned.Unknown = nil, []string{"changed"}
		planned.Details = []engine.Detail{{Name: "path", Value: a.path()}}
		diff.Action = "write, then daemon-reload"
	case same && s.written(a) && (s.loaded(a) || loadedBefore(p, s)):
		r.Changed = false
		return engine.Planned{Summary: map[bool]string{false: "already up to date", true: "already absent"}[a.absent()]}, r
	case same && s.written(a):
		diff.Action = "daemon-reload"
	case same:
		diff.Action = fmt.Sprintf("mode %04o -> %04o, then daemon-reload", s.Mode, dropinMode)
	case a.absent():
		diff.Action = "remove, then daemon-reload"
	case diff.Exists:
		diff.Action = "update, then daemon-reload"
	default:
		diff.Action = "create, then daemon-reload"
	}
	if s.Masked {
		diff.Action = strings.TrimSuffix(diff.Action, ", then daemon-reload")
	}
	planned.Summary = diff.Action
	return planned, r
}

func footprintOfDropin(_ context.Context, _ engine.Look, a dropinArgs, _ dropinState) engine.Footprint {
	return engine.FootprintOf(a.path())
}

// guardDropin compares a member's configuration with the member list: Q16 for a member
// that joins, Q17 for any.
func guardDropin(_ string, a dropinArgs, s dropinState, w *world.World) (v world.Verdict) {
	if s.Load == "not-found" && !a.absent() {
		v.Checks = append(v.Checks, world.Check{
			ID: "unit-exists", Text: "the unit " + a.Unit + " does not exist",
			Help: "correct the name, or install the unit there first",
		})
	}
	if s.NoEffect != "" {
		v.Checks = append(v.Checks, world.Check{
			ID: "takes-effect", Text: s.NoEffect, Help: "remove that drop-in, or choose a name that sorts after it",
		})
	}
	if !s.Configures || a.absent() {
		return v
	}
	for _, text := range s.Obstacles {
		v.Checks = append(v.Checks, world.Check{ID: "can-start", Text: text, Help: "correct the drop-in, or install what it needs on this host first"})
	}
	v.Checks = append(v.Checks, s.memberWith(a).check(&w.Cluster)...)
	return v
}

func applyDropin(ctx context.Context, h engine.Hands, a dropinArgs, s dropinState) (dropinResults, error) {
	if a.keeps() {
		return a.unchanged(s), nil
	}
	if s.written(a) && s.loaded(a) {
		return a.results(false), nil
	}
	if err := writeDropin(ctx, h, a, s); err != nil {
		return dropinResults{}, err
	}
	if !s.Masked {
		if err := h.Host.Units().Reload(ctx); err != nil {
			return dropinResults{}, fmt.Errorf("daemon-reload: %w", err)
		}
	}
	return a.results(true), nil // verifyDropin checks whether it takes effect
}

func writeDropin(ctx context.Context, h engine.Hands, a dropinArgs, s dropinState) error {
	switch {
	case s.written(a):
		return nil
	case a.absent():
		return h.Host.Remove(ctx, a.path(), false)
	}
	if !s.Dir {
		if err := h.Host.Mkdir(ctx, path.Dir(a.path()), conn.Attr{Mode: 0o755}); err != nil {
			return err
		}
	}
	return h.Host.WriteFile(ctx, a.path(), conn.TextFile(a.content(), conn.Attr{Mode: dropinMode}))
}

func settleDropin(ctx context.Context, l engine.Look, a dropinArgs, before dropinState) (engine.Settlement, dropinResults, error) {
	r := a.results(true)
	now, err := observeDropin(ctx, l, a)
	switch {
	case err != nil:
		return "", r, err
	case a.keeps():
		return engine.Done, a.unchanged(now), nil
	case now.written(a) && now.loaded(a):
		return engine.Done, r, nil
	case now.written(a):
		return engine.Partial, r, nil
	case now.Exists == before.Exists && before.SHA256.Is(now.SHA256) && now.Mode == before.Mode:
		return engine.NotDone, r, nil
	}
	return engine.Conflict, r, nil
}

func verifyDropin(ctx context.Context, l engine.Look, a dropinArgs, _ dropinResults) error {
	if a.keeps() {
		return nil
	}
	v, err := viewDropin(ctx, l.Host, a)
	if err != nil {
		return err
	}
	s, err := v.toState(l.Cluster, a)
	switch {
	case err != nil:
		return err
	case !s.written(a) && a.absent():
		return fmt.Errorf("%s still exists", a.path())
	case !s.written(a):
		return fmt.Errorf("%s does not have the expected content or mode", a.path())
	}
	return v.checkInEffect(a)
}

// goneDropin finds a drop-in that was written and no longer exists, such as one in
// /run after a reboot. A drop-in that was changed since is left alone.
func goneDropin(ctx context.Context, l engine.Look, a dropinArgs) (string, error) {
	if a.absent() || a.keeps() {
		return "", nil
	}
	seen := pathstate.StatAll(ctx, l.Host, a.path())[0]
	if errors.Is(seen.Err, fs.ErrNotExist) {
		return a.path() + " no longer exists", nil
	}
	return "", seen.Err
}

func advanceDropin(host, _ string, a dropinArgs, _ dropinResults, w *world.World) {
	w.Host(host).Reloaded = true
	switch {
	case a.absent():
		w.Host(host).Remove(a.path())
	case a.Content == nil: // not known yet
		w.Host(host).Write(a.path(), nil)
	default:
		w.Host(host).Write(a.path(), []byte(*a.Content))
	}
}
