package file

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
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Write makes sure that a file has the given content.
func Write() *engine.Type {
	return engine.Define(engine.Spec[writeArgs, writeState, writeResults]{
		Name: "file",
		DeedOf: func(a writeArgs, unknown map[string]bool) engine.Deed {
			if a.Content == nil && !unknown["content"] {
				return engine.Deed{IsEmpty: true}
			}
			return engine.Deed{File: a.Path}
		},
		Doc: "Makes sure that a file exists with the given content. The file is replaced atomically, and its directory must " +
			"exist. The environment file of a member (env_file in the inventory) is first compared with the member list, and " +
			"the service must read it. Use systemd_dropin for drop-ins of units. A file that etcd reads at startup is validated first, and the old file is kept.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Surveyed: true, Writes: []string{"path"},
		Usual:   engine.Usual{Seconds: 0.05},
		Observe: observeWrite, Plan: plans.Saying("write a file", planWrite), Precheck: precheckWrite, Guard: guardWrite, Apply: applyWrite,
		Settle: settleWrite, Verify: verifyWrite, Advance: advanceWrite,
		Footprint: atPath[writeArgs, writeState](func(a writeArgs) string { return a.Path }),
	})
}

type writeArgs struct {
	Path    string  `play:"path,required,abspath,nosecret" doc:"The file."`
	Content *string `play:"content,required,nullable" doc:"Its content. With null, the file is left as it is: for playbooks in which a site may set the content."` // nil also if not known yet
	Mode    *string `play:"mode,mode" doc:"Its permission bits." default:"0644 for a new file, or 0600 if its content is sensitive; else unchanged"`
	Owner   *string `play:"owner,nosecret" doc:"Its owner: a name, or a decimal uid." default:"unchanged; etcd's user for a new file that etcd reads and that gets mode 0600 by default"`
	Group   *string `play:"group,nosecret" doc:"Its group: a name, or a decimal gid." default:"unchanged"`
}

type writeResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Path    string `play:"path" doc:"The file."`
	SHA256  string `play:"sha256" doc:"The SHA-256 of its content."`
	Kept    bool   `play:"kept" doc:"Whether the file was left as it is because content is null."`
}

func (a writeArgs) results(changed bool) writeResults {
	return writeResults{Changed: changed, Path: a.Path, SHA256: conn.HashText(plans.ValueOr(a.Content, ""))}
}

type writeState struct {
	pathState
	SHA256   secret.Sum `json:"sha256"`   // of the existing file
	Mismatch []string   `json:"mismatch"` // differences other than the content: "mode 0755 -> 0700"
	Dir      bool       `json:"dir"`      // the file's directory exists
	Before   string     `json:"-"`        // the content; it may have secrets, so it is not recorded
	// Unread is set if this file configures a member but the service does not read it. It
	// is the reason, and "" for all other files.
	Unread     string `json:"unread"`
	Configures bool   `json:"configures"`

	start startFile
}

func observeWrite(ctx context.Context, l engine.Look, a writeArgs) (writeState, error) {
	st, err := observeContent(ctx, l, a)
	if err == nil && a.Content != nil && !st.matches(a) && !plans.HasUnknownText(*a.Content) { // the run validates the real content
		st.start, err = observeStartFile(ctx, l, a.Path, func() ([]byte, error) { return []byte(*a.Content), nil })
		startfile.Expect(l, a.Path, []byte(*a.Content))
	}
	return st, err
}

func observeContent(ctx context.Context, l engine.Look, a writeArgs) (st writeState, err error) {
	if st.pathState, err = statPath(ctx, l.Host, a.Path); err != nil {
		return st, err
	}
	dir, err := statPath(ctx, l.Host, path.Dir(a.Path))
	if err != nil {
		return st, err
	}
	st.Dir = dir.Exists && (dir.Mode.IsDir() || dir.Mode&fs.ModeSymlink != 0)
	if st.Configures = a.Path == l.Cluster.EnvFile && l.Cluster.Layout == "debian"; st.Configures {
		u, err := l.Host.Unit(ctx, l.Cluster.Unit)
		switch {
		case errors.Is(err, conn.ErrNoUnit):
			st.Unread = "the unit " + l.Cluster.Unit + " does not exist"
		case err != nil:
			return st, err
		case !slices.Contains(u.EnvironmentFiles, a.Path):
			st.Unread = fmt.Sprintf("%s does not read %s (its EnvironmentFile= does not list it)", l.Cluster.Unit, a.Path)
		}
	}
	if !st.Exists || !st.Mode.IsRegular() {
		return st, nil
	}
	content, err := l.Host.ReadFile(ctx, a.Path)
	if err != nil {
		return st, err
	}
	st.Before, st.SHA256 = string(content), secret.Sum(conn.HashText(string(content)))
	if st.Imagined() {
		return st, nil
	}
	st.Mismatch = compareAttrs(ctx, l.Host, st.pathState, a.Mode, a.Owner, a.Group)
	return st, nil
}

// matches reports whether the file is as wanted.
func (st writeState) matches(a writeArgs) bool {
	return st.Exists && string(st.SHA256) == conn.HashText(plans.ValueOr(a.Content, "")) && len(st.Mismatch) == 0
}

// unchanged is the results where the content is null.
func (a writeArgs) unchanged(st writeState) writeResults {
	return writeResults{Path: a.Path, SHA256: string(st.SHA256), Kept: true}
}

func planWrite(p engine.Planning, a writeArgs, st writeState) (engine.Planned, writeResults) {
	planned, r := planContent(p, a, st)
	if a.Content == nil || secret.InFile(*a.Content) { // what a file has that is left as it is, nobody has said
		planned.Secrets = []string{r.SHA256}
	}
	isNew := planned.Needed && p.Observed && !st.Exists
	if isNew && a.Mode == nil && p.Sensitive["content"] {
		planned.Details = append(planned.Details, engine.Detail{Name: "mode", Value: "0600, because the content is sensitive"})
	}
	return st.start.describe(a.Path, planned), r
}

func planContent(p engine.Planning, a writeArgs, st writeState) (engine.Planned, writeResults) {
	r := a.results(true)
	if a.Content == nil && !p.Unknown["content"] {
		planned := engine.Planned{Summary: "left as it is, since its content is null"}
		if !p.Observed {
			planned.Unknown = unknownResults(p, "sha256", "path")
		}
		return planned, a.unchanged(st)
	}
	if !p.Observed || p.Unknown["content"] {
		planned := engine.Planned{Needed: true, Summary: "write " + plans.ShowArg(p, "path", a.Path), Unknown: unknownResults(p, "changed", "path")}
		if p.Unknown["content"] {
			planned.Unknown = append(planned.Unknown, "sha256", "kept")
		}
		return planned, r
	}
	setsAttributes := a.Mode != nil || a.Owner != nil || a.Group != nil
	if st.matches(a) && st.Imagined() && setsAttributes {
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("%q: mode and owner", a.Path), Unknown: []string{"changed"}}, r
	}
	if st.matches(a) {
		r.Changed = false
		return engine.Planned{Summary: fmt.Sprintf("%q: already up to date", a.Path)}, r
	}
	diff := &engine.Diff{Path: a.Path, Before: st.Before, After: plans.ValueOr(a.Content, ""), Exists: st.Exists}
	planned := engine.Planned{Needed: true, Diff: diff, Also: fmt.Sprintf("update %q", a.Path)}
	switch {
	case !st.Exists:
		diff.Action, planned.Also = "create", "create files"
		diff.Overrides = mayOverride(a.Path) || a.Path == p.Cluster.EnvFile || st.start.settings != nil
	case len(st.Mismatch) > 0:
		planned.Action = changeAttributes(p, a.Path, st.Mismatch)
		diff.Action = strings.Join(st.Mismatch, ", ")
		if diff.Before != diff.After {
			diff.Action = "update, " + diff.Action
		}
	default:
		diff.Action = "update"
	}
	planned.Summary = diff.Action
	return planned, r
}

// precheckWrite warns of a secret in a file that keeps its mode. Unlike planWrite, it also sees the file if only the run
// knows the content.
func precheckWrite(ctx context.Context, l engine.Look, a writeArgs, _ *world.World) error {
	if !l.Sensitive["content"] || a.Mode != nil || a.Path == "" || l.Host == nil {
		return nil
	}
	st, _ := statPath(ctx, l.Host, a.Path) // observeWrite reports an error
	if st.Exists && !st.Imagined() && st.Mode&0o004 != 0 {
		l.Warn("Sensitive content in a file that everybody can read",
			fmt.Sprintf(`%s on %s keeps its mode %04o. Set mode = "0600" in the task, and an owner if a service has to read the file.`, a.Path, l.Host.Name(), st.Mode.Perm()))
	}
	return nil
}

func guardWrite(host string, a writeArgs, st writeState, w *world.World) (v world.Verdict) {
	if st.Exists && !st.Mode.IsRegular() {
		v.Checks = append(v.Checks, plans.Check("is-file", false, "use another path, or move the existing file aside", "%q is %s, not a file", a.Path, st.Kind()))
	}
	if st.Looked && !st.Dir {
		v.Checks = append(v.Checks, plans.Check("has-directory", false, "create it first with a task of type directory", "the directory %q does not exist", path.Dir(a.Path)))
	}
	if st.Unread != "" {
		v.Checks = append(v.Checks, plans.Check("takes-effect", false, "add the file to EnvironmentFile= of the service, or correct layout and env_file in the inventory", "%s", st.Unread))
	}
	v = st.start.guard(host, a.Path, v)
	if !st.Configures {
		return v
	}
	vars := etcdunit.Variables(plans.ValueOr(a.Content, ""))
	name, initial, state := vars["ETCD_NAME"], vars["ETCD_INITIAL_CLUSTER"], vars["ETCD_INITIAL_CLUSTER_STATE"]
	if plans.HasUnknownText(name + initial + state) {
		return v
	}
	if initial != "" && state == "existing" && w.Cluster.Known {
		v.Checks = append(v.Checks, w.Cluster.MayJoin(name, initial, state).Checks...)
	}
	if initial != "" || state != "" {
		v.Checks = append(v.Checks, w.Cluster.MayConfigure(state).Checks...)
	}
	return v
}

func applyWrite(ctx context.Context, h engine.Hands, a writeArgs, st writeState) (writeResults, error) {
	if a.Content == nil {
		return a.unchanged(st), nil
	}
	if st.matches(a) {
		return a.results(false), nil
	}
	attr := conn.Attr{Mode: parseMode(a.Mode), Owner: plans.ValueOr(a.Owner, ""), Group: plans.ValueOr(a.Group, "")}
	switch {
	case a.Mode != nil:
	case st.Exists:
		attr.Mode = st.Mode & permissions
	case h.Sensitive["content"]:
		attr.Mode, attr.Owner = 0o600, cmp.Or(attr.Owner, st.start.reader)
	default:
		attr.Mode = 0o644
	}
	if st.Exists {
		attr.Owner, attr.Group = cmp.Or(attr.Owner, st.Owner), cmp.Or(attr.Group, st.Group)
	}
	return a.results(true), st.start.write(ctx, h, a.Path, conn.TextFile(plans.ValueOr(a.Content, ""), attr))
}

func settleWrite(ctx context.Context, l engine.Look, a writeArgs, before writeState) (engine.Settlement, writeResults, error) {
	r := a.results(true)
	now, err := observeWrite(ctx, l, a)
	switch {
	case err != nil:
		return "", r, err
	case a.Content == nil:
		return engine.Done, a.unchanged(now), nil
	case now.matches(a):
		return engine.Done, r, nil
	case now.Exists == before.Exists && before.SHA256.Is(now.SHA256) && slices.Equal(now.Mismatch, before.Mismatch):
		return engine.NotDone, r, nil
	}
	return engine.Conflict, r, nil
}

func verifyWrite(ctx context.Context, l engine.Look, a writeArgs, _ writeResults) error {
	st, err := observeWrite(ctx, l, a)
	switch {
	case err != nil:
		return err
	case a.Content == nil, st.matches(a), st.start.awaits():
		return nil
	case len(st.Mismatch) > 0:
		return fmt.Errorf("%s has the wrong attributes: %s", a.Path, strings.Join(st.Mismatch, ", "))
	}
	return fmt.Errorf("%s does not have the expected content", a.Path)
}

func advanceWrite(host, _ string, a writeArgs, _ writeResults, w *world.World) {
	if a.Content == nil {
		w.Host(host).Write(a.Path, nil)
		return
	}
	w.Host(host).Write(a.Path, []byte(*a.Content))
}
