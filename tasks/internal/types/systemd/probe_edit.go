package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/types/configure"
)

// probeDropin takes the probe's initial cluster if the settings are in a file of a package.
const probeDropin = "zy-etcdplay-probe.conf"

// prepareFiles works out what the edits of the run make of the host's files, but with the initial cluster of a probe.
// It writes nothing, so the host never has a file with which the new member could join.
func (t *probe) prepareFiles(ctx context.Context, edits []engine.Step) ([]probeFile, error) {
	remembering := conn.Remember(t.Look.Host)
	etcdunit.ReadUsualFiles(ctx, remembering)
	host := &stagingHost{Host: t.Host, reader: remembering}
	for _, edit := range edits {
		stage := t.stageConfigure
		if edit.Deed.File != "" {
			stage = t.stageFile
		}
		if err := stage(ctx, host, edit); err != nil {
			return nil, err
		}
	}
	hasOwnFile := slices.ContainsFunc(edits, func(s engine.Step) bool { return s.Deed.File != "" })
	hasDraft := slices.ContainsFunc(host.files, func(f probeFile) bool { return plans.HasUnknownText(f.text) })
	if hasOwnFile || hasDraft {
		if err := t.adaptOwnFiles(ctx, host); err != nil {
			return nil, err
		}
	}
	return host.files, nil
}

// stageConfigure has etcd_configure make its change, with the arguments of the run but for the initial cluster.
func (t *probe) stageConfigure(ctx context.Context, host *stagingHost, edit engine.Step) error {
	values := edit.Args.AsValueMap()
	for name, value := range values {
		if !value.IsWhollyKnown() || name == "keep" {
			values[name] = cty.NullVal(value.Type())
		}
	}
	if dropin := textOf(edit.Args, "dropin"); plans.HasUnknownText(dropin) {
		values["dropin"] = cty.StringVal(input.Protect(t.leaveOutUnknownLines("the drop-in", dropin)))
	}
	if edit.Deed.Edit.SetsMember {
		values["initial_cluster"], values["initial_cluster_state"] = cty.StringVal(probeCluster), cty.StringVal("existing")
	}
	task, args, look := configure.Configure(), cty.ObjectVal(values), t.Look
	look.Host = host
	state, err := task.Observe(ctx, look, args)
	if err != nil {
		return err
	}
	for _, check := range task.Guard(host.Name(), args, state, &world.World{}).Checks {
		switch {
		case check.ID != "can-configure": // the others compare the initial cluster with the members
		case t.needsEdit:
			return errors.New(check.Text + "; " + check.Help)
		default:
			return notProbed("a probe has to edit the settings, but " + check.Text)
		}
	}
	for _, name := range edit.Sensitive { // which decide on the mode of a new file
		values[name] = values[name].Mark(engine.Sensitive)
	}
	_, err = task.Apply(ctx, engine.Hands{Look: look, Host: host}, cty.ObjectVal(values), state)
	return err
}

// stageFile writes the file of a task. A file that the task removes becomes empty, which etcd's settings cannot tell apart.
func (t *probe) stageFile(ctx context.Context, host *stagingHost, edit engine.Step) error {
	if edit.Perhaps && !edit.Idle {
		return notProbed("it is known only after the removal whether a task writes " + edit.Deed.File)
	}
	file := probeFile{path: edit.Deed.File, text: engine.UnknownText}
	if edit.Args.GetAttr("content").IsKnown() {
		file.text = textOf(edit.Args, "content")
	}
	file.isDraft = plans.HasUnknownText(file.text)
	if !isBlankDraft(file.text) {
		file.text = t.leaveOutUnknownLines(file.path, file.text)
	}
	mode, _ := strconv.ParseUint(textOf(edit.Args, "mode"), 8, 12) // zero if it is not given
	wanted := conn.Attr{Mode: fs.FileMode(mode).Perm(), Owner: textOf(edit.Args, "owner"), Group: textOf(edit.Args, "group")}
	now, err := host.Stat(ctx, file.path)
	switch {
	case err == nil && !now.Mode.IsRegular():
		return fmt.Errorf("%s is not a regular file, so a task of the type %s cannot write it", file.path, edit.Type)
	case err == nil:
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case slices.Contains(edit.Sensitive, "content") && edit.Purpose != engine.WritesDropin && wanted.Mode == 0:
		now.Mode, file.isPrivate = 0o600, true
	default:
		now.Mode = 0o644
	}
	file.attr = conn.Attr{Mode: cmp.Or(wanted.Mode, now.Mode.Perm()), Owner: cmp.Or(wanted.Owner, now.Owner), Group: cmp.Or(wanted.Group, now.Group)}
	host.stage(file)
	return nil
}

func (t *probe) leaveOutUnknownLines(file, draft string) string {
	known, hasUnknown := withoutUnknownLines(draft)
	if hasUnknown {
		t.leftOut = append(t.leftOut, "lines of "+file)
	}
	return known
}

// textOf returns a string argument; "" if it is not given, or not known.
func textOf(args cty.Value, name string) string {
	if !isGiven(args, name) || args.GetAttr(name).Type() != cty.String {
		return ""
	}
	return input.Restore(args.GetAttr(name).AsString())
}

// adaptOwnFiles gives the staged files the initial cluster of a probe, wherever the site has put that setting. A
// setting whose value is not known yet is left to etcd's default. No stand-in is left in the files.
func (t *probe) adaptOwnFiles(ctx context.Context, host *stagingHost) error {
	c, err := etcdunit.ReadConfiguration(ctx, host, t.Cluster.Unit, probeDropin)
	if err != nil {
		return err
	}
	files, err := c.Files(ctx)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(files, func(f etcdunit.File) bool { return isBlankDraft(f.After) }); i >= 0 {
		return notProbed(explainUnknownFile(files[i].Path))
	}
	if err := checkJoins(c); err != nil {
		return err
	}
	err = cmp.Or(c.Set(ctx, "initial-cluster", probeCluster), c.Set(ctx, "initial-cluster-state", "existing"))
	for _, flag := range c.Flags() {
		if value, _ := c.Value(flag); err == nil && isUnknownSetting(flag, value) {
			t.leftOut = append(t.leftOut, "--"+flag)
			err = c.Remove(ctx, flag)
		}
	}
	if err != nil {
		return cmp.Or(ctx.Err(), error(notProbed("a probe has to edit the settings, but "+err.Error())))
	}
	if slices.ContainsFunc(c.Start().Args, plans.HasUnknownText) {
		return notProbed("a part of etcd's command line is known only after the removal")
	}
	if files, err = c.Files(ctx); err != nil {
		return err
	}
	for _, f := range files {
		text := withoutIdleStandIns(f, files)
		if plans.HasUnknownText(text) {
			return notProbed("a line of " + f.Path + " is known only after the removal")
		}
		if !f.Exists || f.Before != text {
			host.stage(probeFile{path: f.Path, text: text, attr: attrOf(f)})
		}
	}
	if err := t.leaveOutOtherDrafts(host, c, files); err != nil {
		return err
	}
	for i, f := range host.files {
		if f.isPrivate && isReadByEtcd(c, files, f.path) {
			host.files[i].attr.Owner = cmp.Or(f.attr.Owner, t.Cluster.User)
		}
	}
	return nil
}

// leaveOutOtherDrafts keeps the probe from writing a draft that is not among the files of the configuration. If the
// start needs that file, its old content would prove nothing.
func (t *probe) leaveOutOtherDrafts(host *stagingHost, c *etcdunit.Configuration, files []etcdunit.File) error {
	var kept []probeFile
	for _, staged := range host.files {
		isDraft := staged.isDraft || plans.HasUnknownText(staged.text)
		isConfiguration := slices.ContainsFunc(files, func(f etcdunit.File) bool { return f.Path == staged.path })
		isMentioned := slices.ContainsFunc(files, func(f etcdunit.File) bool { return strings.Contains(f.After, staged.path) })
		switch {
		case !isDraft || isConfiguration:
			kept = append(kept, staged)
		case isMentioned || isReadByEtcd(c, files, staged.path):
			return notProbed("the start needs " + staged.path + ", whose content is known only after the removal")
		default:
			t.leftOut = append(t.leftOut, staged.path)
		}
	}
	host.files = kept
	return nil
}

// checkJoins returns an error unless the settings are those of a member that joins. The edit of a probe would hide that.
func checkJoins(c *etcdunit.Configuration) error {
	members, _ := c.Value("initial-cluster")
	state, _ := c.Value("initial-cluster-state")
	switch {
	case c.Unclear() != "":
		return errors.New("with the new files, " + c.Unclear())
	case !c.Starts():
		return errors.New("with the new files, the unit has no start command")
	case members == "" && !c.Start().ShowsAll():
		return notProbed("the unit starts " + c.Start().Program() + ", which etcdplay cannot follow to the settings of etcd")
	case members == "", state != "existing" && !plans.HasUnknownText(state):
		return errors.New("the new files do not give etcd both initial-cluster and initial-cluster-state=existing. " + joinAdvice)
	}
	return nil
}

func attrOf(f etcdunit.File) conn.Attr {
	if !f.Exists {
		return conn.Attr{Mode: 0o644}
	}
	return conn.Attr{Mode: f.Info.Mode.Perm(), Owner: f.Info.Owner, Group: f.Info.Group}
}

// isReadByEtcd reports whether a file has settings, or a setting names it.
func isReadByEtcd(c *etcdunit.Configuration, files []etcdunit.File, file string) bool {
	start := c.Start()
	isNamed := slices.ContainsFunc(c.Flags(), func(flag string) bool {
		return strings.HasSuffix(flag, "-file") && start.HostPath(start.Value(flag)) == file
	})
	return isNamed || slices.ContainsFunc(files, func(f etcdunit.File) bool { return f.Path == file })
}
