package configure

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
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/keptsettings"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// state is what has to be changed on the host, and what etcd would start with after that.
type state struct {
	Edits  []edit `json:"edits"`
	Reload bool   `json:"reload"` // systemd has to read the unit files again
	Enable bool   `json:"enable"` // the unit of a new member has to start at boot
	Like   string `json:"like"`

	Settings []string `json:"settings,omitempty"` // that differ
	Restart  bool     `json:"restart,omitempty"`
	Quota    int64    `json:"quota,omitempty"` // in bytes, if it changes; 0 for none

	ExtraArgs map[string]string `json:"extra_args,omitempty"`

	Name           string `json:"name"`
	InitialCluster string `json:"initial_cluster"`
	State          string `json:"initial_cluster_state"`

	Problem string `json:"problem"` // why the host cannot be configured; "" if it can
	Help    string `json:"help"`

	steps  []string // what changes, in words
	staged bool     // an edit is that of a manifest

	unlikeDropin string // in what the host, or that of Like, differs from the given drop-in, so that this is not used
}

// edit is a file that is changed. Its text may have secrets, so only hashes are recorded.
type edit struct {
	Path   string     `json:"path"`
	Before secret.Sum `json:"before"` // SHA-256; "" if the file does not exist
	After  secret.Sum `json:"after"`
	Attr   conn.Attr  `json:"attr"`

	before, after string
	unit          bool
	kind          etcdunit.FileKind
	hasOwnMode    bool // the host or the model has the file
}

func (s state) needed() bool { return len(s.Edits) > 0 || s.Reload || s.Enable }

// dropinOf returns the name of the drop-in for settings that have no other place.
func dropinOf(c engine.Cluster) string { return cmp.Or(c.Dropin, "20-etcdplay-member.conf") }

// joins reports whether the host gets a member that the inventory does not list yet.
func (a args) joins(c engine.Cluster, host string) bool {
	return len(a.Like) > 0 && !slices.Contains(c.Members, host)
}

func observe(ctx context.Context, l engine.Look, a args) (s state, err error) {
	if a.OnlyToMend && a.Member == nil {
		return a.observeMend(ctx, l)
	}
	unit := a.unit(l.Cluster)
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, unit, dropinOf(l.Cluster))
	if err != nil {
		return s, err
	}
	if a.Member == nil {
		return a.observeSettings(ctx, l, c)
	}
	if help := etcdunit.TraitsOf(unit).Missing; help != "" && !c.Starts() {
		return s.refuse(l, errors.New(help)), nil
	}
	if hidden, err := a.refuseHidden(ctx, l, c); hidden.Problem != "" || err != nil {
		return hidden, err
	}
	if a.Bootstraps {
		return a.observeBootstrap(ctx, l, c)
	}
	attrs := map[string]conn.Attr{}
	joins := a.joins(l.Cluster, l.Host.Name())
	s.Enable = joins && !c.StartsAtBoot()
	var m model
	if own := c.Start().HasMember(); !own && etcdunit.TraitsOf(unit).IsUnit || joins {
		var why error
		m, why = a.findModel(ctx, l)
		switch {
		case errors.Is(why, engine.ErrImagined) || ctx.Err() != nil:
			return s, why
		case why == nil:
			rename := a.renamer(l, m)
			if !own {
				s.Like = m.host
				if attrs, err = a.copyFiles(ctx, l, m, c, rename); err != nil {
					return s, err
				}
			}
			if c.Unclear() != "" || !c.Starts() {
				break // the reason is below
			}
			err := a.takeSettings(ctx, m, c, own, rename)
			if err == nil {
				err = a.narrowLike(ctx, m, c)
			}
			if err == nil && !own {
				s.unlikeDropin, err = a.putDropin(ctx, l.Cluster, c)
			}
			if err != nil {
				return s.refuse(l, err), ctx.Err()
			}
		case own, len(a.Like) == 0 && c.Starts():
		case c.Unclear() != "" && !joins:
			s.Problem, s.Help = c.Unclear(), "change the unit to start etcd directly or through a shell script, with its settings in files"
			return s, nil
		case hidesMember(c):
			return refuseUnfollowed(l, unit+" starts "+c.Start().Program()+", which etcdplay cannot follow to etcd, so its settings are not known"), nil
		default:
			s.Problem = fmt.Sprintf("%s has no member settings for %s, and they could not be copied from another host: %s", l.Host.Name(), unit, strings.ReplaceAll(why.Error(), "\n", "; "))
			s.Help = "install and configure etcd there like on the other members, or start one of these hosts"
			return s, nil
		}
	}
	if s.Like != "" && c.UnitFile() == "" && m.conf.UnitFile() != "" {
		s.Problem = fmt.Sprintf("%s does not exist on %s. On %s, it comes from a package (%s)", unit, l.Host.Name(), m.host, m.conf.UnitFile())
		s.Help = "install that package there first"
		return s, nil
	}
	if why := c.Unclear(); why != "" || !c.Starts() {
		s.Problem, s.Help = cmp.Or(why, unit+" on "+l.Host.Name()+" has no start command"), "correct this by hand, then run the playbook again"
		return s, nil
	}
	if len(lists.Without(c.Flags(), "config-file", "data-dir")) == 0 { // as in a restore on hosts that have never had settings
		if err := beginSettingsFile(ctx, l.Cluster, c); err != nil {
			return s, err
		}
	}
	if s.Settings, err = a.configure(ctx, l.Cluster, c); err != nil {
		return s.refuse(l, err), ctx.Err()
	}
	if reasons, err := findObstacles(ctx, l, m, s.Like != "", c.Start()); err != nil {
		return s, err
	} else if len(reasons) > 0 {
		s.Problem, s.Help = "on "+l.Host.Name()+", "+strings.Join(reasons, "; "), "fix this on the host first"
		if s.Like != "" && l.Cluster.Install == nil {
			s.Help += ". To let etcdplay install a missing etcd binary, add the line install {} to the cluster block of the inventory"
		}
		return s, nil
	}
	err = s.compare(ctx, c, attrs)
	s.Restart = s.needed()
	return s, err
}

// observeSettings is observe for a change of settings alone.
func (a args) observeSettings(ctx context.Context, l engine.Look, c *etcdunit.Configuration) (s state, err error) {
	if why := c.Unclear(); why != "" || !c.Starts() {
		s.Problem, s.Help = cmp.Or(why, a.unit(l.Cluster)+" on "+l.Host.Name()+" has no start command"), "correct this by hand, then run the playbook again"
		m, err := etcdunit.FindManager(ctx, l.Host)
		if m.Name != "" {
			s.Problem, s.Help = fmt.Sprintf("%s runs etcd on %s (%s), and only that tool may change the settings", m.Name, l.Host.Name(), m.At), m.SettingsAdvice()
		}
		return s, err
	}
	if hidden, err := a.refuseHidden(ctx, l, c); hidden.Problem != "" || err != nil {
		return hidden, err
	}
	if reasons, err := c.Start().FindObstacles(ctx, l.Host); err != nil || len(reasons) > 0 {
		return state{Problem: "on " + l.Host.Name() + ", " + strings.Join(reasons, "; "), Help: "fix this on the host first"}, err
	}
	get := writtenIn(c)
	a = a.withSchemes(get)
	if problem, err := a.findUnsupported(ctx, l.Host, c.Start()); err != nil || problem != "" {
		return state{Problem: "on " + l.Host.Name() + ", " + problem, Help: "no file was changed"}, err
	}
	if _, others, err := keptsettings.FindKept(ctx, l, c); len(others) > 0 || plans.IgnoreImagined(err) != nil { // in a plan, an earlier task has read it
		return refuseLeft(l.Host.Name(), others), err
	}
	before := c.Start()
	translated, err := a.translate(ctx, c)
	if err != nil {
		return s.refuse(l, err), ctx.Err()
	}
	if s.Settings, err = a.configure(ctx, l.Cluster, c); err != nil {
		return s.refuse(l, err), ctx.Err()
	}
	s.steps = append(translated.steps, a.describe(s.Settings)...)
	moved, err := a.setDataDir(ctx, l, c)
	if errors.Is(err, engine.ErrImagined) {
		return s, err
	} else if err != nil {
		return s.refuse(l, err), ctx.Err()
	}
	s.Settings = lists.Union(s.Settings, slices.Concat(translated.settings, moved))
	if why, _ := nextstart.FindConflict(get, s.Settings); why != "" {
		return s.refuse(l, errors.New(why)), nil
	}
	if problems, err := a.compareFiles(ctx, l, before, c.Start()); err != nil || problems != nil {
		return s.refuse(l, errors.New(strings.Join(problems, "; "))), err
	}
	traits := etcdunit.TraitsOf(a.unit(l.Cluster))
	if !traits.IsUnit { // its mounts and probes have to fit the new settings
		if reasons, err := c.Start().FindObstacles(ctx, l.Host); err != nil || len(reasons) > 0 {
			return s.refuse(l, errors.New(strings.Join(reasons, "; "))), err
		}
	}
	if traits.IsManaged {
		s.ExtraArgs = map[string]string{}
		for flag := range a.settings() {
			s.ExtraArgs[flag] = get(flag)
		}
	}
	if slices.Contains(s.Settings, "quota-backend-bytes") {
		s.Quota = c.Start().Quota()
	}
	if err := s.compare(ctx, c, nil); err != nil {
		return s, err
	}
	s.Restart = translated.image || slices.ContainsFunc(s.Settings, func(flag string) bool { return flag != "initial-cluster-state" }) // which only a new member reads
	hasStagedEdits := (traits.StagesEdits && len(s.Edits) > 0) || c.IsStaged()
	s.Restart = s.Restart || hasStagedEdits
	if !s.Restart && len(a.Settings) > 0 {
		var lacks []string
		s.Restart, lacks, err = a.runsOtherwise(ctx, l, before)
		s.Settings = lists.AppendNew(s.Settings, lacks...)
	}
	return s, err
}

// findObstacles returns why the host could not run the member with its new settings. With the
// files of a model, it may still have another release of etcd, or another unit of a package.
func findObstacles(ctx context.Context, l engine.Look, m model, copied bool, start etcdunit.Start) ([]string, error) {
	reasons, err := start.FindObstacles(ctx, l.Host)
	reasons = append(reasons, startfile.FindBroken(ctx, l.Host, start, "")...)
	if err != nil || len(reasons) > 0 || !copied {
		return reasons, err
	}
	reasons = lists.Without([]string{start.DataDirConflict(l.Cluster), start.UserConflict(ctx, l.Host, l.Cluster)}, "")
	rejected, err := nextstart.FindRejected(ctx, l.Host, start)
	if errors.Is(err, engine.ErrImagined) {
		return reasons, nil // a plan can read files only
	}
	if err != nil || len(rejected) == 0 {
		return reasons, err
	}
	there, err := nextstart.FindRejected(ctx, m.reader, m.conf.Start())
	return append(reasons, lists.Without(rejected, there...)...), err // a wrapper sees to those of the model, which runs
}

// refuse returns the state of a host with a setting that cannot be changed.
func (s state) refuse(l engine.Look, err error) state {
	return state{Problem: "on " + l.Host.Name() + ", " + err.Error(), Help: "no file was changed"}
}

// compare sets what has to be written.
func (s *state) compare(ctx context.Context, c *etcdunit.Configuration, attrs map[string]conn.Attr) error {
	files, err := c.Files(ctx)
	if err != nil {
		return err
	}
	for _, f := range files {
		if f.Exists && f.Before == f.After {
			continue
		}
		e := edit{Path: f.Path, After: secret.Sum(conn.HashText(f.After)), before: f.Before, after: f.After, Attr: conn.Attr{Mode: 0o644}}
		attr, isCopied := attrs[f.Path]
		e.kind, e.hasOwnMode = f.Kind, f.Exists || isCopied
		if f.Exists {
			e.Before = secret.Sum(conn.HashText(f.Before))
			e.Attr = conn.Attr{Mode: f.Info.Mode.Perm(), Owner: f.Info.Owner, Group: f.Info.Group}
		} else if isCopied {
			e.Attr = attr
		}
		s.staged = s.staged || f.Kind == etcdunit.Manifest
		e.unit = f.Kind == etcdunit.UnitFile || f.Kind == etcdunit.Dropin || f.Kind == etcdunit.UnitSource
		s.Reload = s.Reload || e.unit
		s.Edits = append(s.Edits, e)
	}
	// The unit file comes last: until then, an interrupted task finds a host without a member.
	slices.SortStableFunc(s.Edits, func(a, b edit) int { return rank(a) - rank(b) })
	s.Reload = (s.Reload || c.NeedsReload()) && !c.IsMasked() // unmasking it reloads
	s.Name = etcdflags.Effective(writtenIn(c), "name")
	// The guard tells a missing setting from a written one, so these two get no defaults.
	s.InitialCluster, _ = c.Value("initial-cluster")
	s.State, _ = c.Value("initial-cluster-state")
	return nil
}

func rank(e edit) int {
	switch {
	case !e.unit:
		return 0
	case strings.HasSuffix(path.Dir(e.Path), ".d"):
		return 1
	}
	return 2
}

func apply(ctx context.Context, h engine.Hands, a args, s state) (results, error) {
	for _, e := range s.Edits {
		dir := path.Dir(e.Path)
		var err error
		if e.Before == "" { // else the folder has the file
			_, err = h.Host.Stat(ctx, dir)
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = h.Host.Mkdir(ctx, dir, conn.Attr{Mode: 0o755})
		}
		if err == nil && a.Keep {
			err = keep(ctx, h, e)
		}
		if err != nil {
			return results{}, err
		}
	}
	runner := etcdunit.RunnerOf(a.unit(h.Cluster))
	for _, e := range s.Edits {
		if err := runner.Write(ctx, h.Host, e.Path, e.after, e.chooseAttr(h.Look)); err != nil {
			return results{}, err
		}
	}
	if s.Reload {
		if err := runner.Reload(ctx, h.Host); err != nil {
			return results{}, fmt.Errorf("daemon-reload: %w", err)
		}
	}
	if s.Enable {
		return s.results(), runner.Enable(ctx, h.Host)
	}
	return s.results(), nil
}

func settle(ctx context.Context, l engine.Look, a args, before state) (engine.Settlement, results, error) {
	now, err := observe(ctx, l, a)
	if err != nil {
		return "", results{}, err
	}
	if now.Problem == "" && !now.needed() {
		return engine.Done, before.results(), nil
	}
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, a.unit(l.Cluster), "")
	if err != nil {
		return "", results{}, err
	}
	old, written := 0, 0
	for _, e := range before.Edits {
		content, err := c.ReadFile(ctx, e.Path)
		switch {
		case errors.Is(err, fs.ErrNotExist) && e.Before == "", err == nil && e.Before.Is(secret.Sum(conn.HashText(string(content)))):
			old++
		case err == nil && e.After.Is(secret.Sum(conn.HashText(string(content)))):
			written++
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return "", results{}, err
		}
	}
	switch {
	case old+written < len(before.Edits):
		return engine.Conflict, results{}, nil
	case written == 0:
		return engine.NotDone, results{}, nil
	}
	return engine.Partial, results{}, nil
}

func verify(ctx context.Context, l engine.Look, a args, r results) error {
	if !r.Changed {
		return nil // observe has just found all of this
	}
	now, err := observe(ctx, l, a)
	switch {
	case err != nil:
		return err
	case now.Problem != "":
		return errors.New(now.Problem)
	case len(now.Edits) > 0:
		return fmt.Errorf("etcd would not start with the wanted settings; %s differs", now.Edits[0].Path)
	case now.Reload:
		return fmt.Errorf("systemd has not reloaded the files of %s since they changed (NeedDaemonReload)", a.unit(l.Cluster))
	case now.Enable:
		return fmt.Errorf("%s does not start at boot", a.unit(l.Cluster))
	}
	return nil
}
