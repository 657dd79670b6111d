package systemd

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// A new member starts last, when the old one is removed or the old data is replaced. So the plan tries that
// start on the files as its earlier tasks leave them. It does not matter which tasks these are, and a site's
// playbook needs no checks of its own.

// precheckStart refuses a plan whose new or restored member could not start.
func precheckStart(ctx context.Context, l engine.Look, a unitArgs, w *world.World) error {
	if !a.starts() || a.Unit != l.Cluster.Unit {
		return nil
	}
	if err := checkVisibleInNewCluster(ctx, l, w); err != nil {
		return err
	}
	m, planned := w.Cluster.OnHost(l.Host.Name()), w.Hosts[l.Host.Name()]
	joins := m != nil && m.Planned != ""
	switch {
	case !joins && !w.Cluster.Replaced:
		return nil
	case planned != nil && planned.Program != "": // the installation may be the cure
		return nil
	case planned != nil && planned.RunsCommand && len(planned.WrittenWhole) == 0: // the command may be the cure
		return nil
	case planned != nil && strings.HasPrefix(planned.Units[a.Unit], "start"): // an earlier task has started it
		return nil
	}
	f := firstStart{Look: l, planned: planned, cluster: &w.Cluster}
	problems, err := f.findProblems(ctx, joins && !w.Cluster.Replaced)
	if err != nil || len(problems) == 0 {
		return plans.IgnoreImagined(err)
	}
	return engine.Definite(fmt.Errorf("the new member on %s would not start: %s. Correct this first; %s shows the state of the cluster",
		l.Host.Name(), strings.Join(problems, "; "), advice.Inline("check")))
}

// checkVisibleInNewCluster refuses a start in a restore or a bootstrap if etcdplay could not see the member. For a member
// that joins, the task that adds it has checked this.
func checkVisibleInNewCluster(ctx context.Context, l engine.Look, w *world.World) error {
	if w.Cluster.Known && !w.Cluster.Replaced {
		return nil
	}
	refusal := route.CheckVisible(ctx, l, l.Host.Name(), w.Cluster.Elsewhere)
	if refusal == nil || w.Cluster.Replaced {
		return refusal
	}
	if _, err := l.Host.Stat(ctx, path.Join(l.Cluster.DataDir, "member")); err == nil {
		return nil // an existing member of a cluster that is down
	}
	return refusal
}

// firstStart is the start of a new member in a plan.
type firstStart struct {
	engine.Look
	planned *world.Host // may be nil
	cluster *world.Cluster
	start   etcdunit.Start // without the settings that only the run knows

	knowsDirectories bool // those of the data and the WAL
}

// findProblems makes each check whose own input is known.
func (f *firstStart) findProblems(ctx context.Context, joins bool) ([]string, error) {
	c, err := etcdunit.ReadConfiguration(ctx, f.Host, f.Cluster.Unit, "")
	if err != nil {
		return nil, err
	}
	unknownParts := listUnknownParts(ctx, c)
	for _, part := range unknownParts {
		f.Warn("Some settings of etcd on "+f.Host.Name()+" are not checked", engine.Capitalize(part)+" depend on a value that the plan does not know. "+
			"If a task after the removal yields that value, they are neither checked nor probed. Compute the value in a task before the removal.")
	}
	if c.Unclear() != "" || !c.Starts() {
		return nil, nil // the task that writes the settings reports the others
	}
	if f.start = c.Start(); f.isWritten(f.start.Program()) {
		return nil, nil
	}
	f.warnOfMisspellings()
	f.forgetUnknownSettings(len(unknownParts) > 0)
	version, problems, err := f.findRefusals(ctx)
	if by, _ := f.start.ForcesNewCluster(); by != "" {
		problems = append(problems, "it would force a new cluster (Q11: "+by+")")
	}
	if err != nil || len(problems) > 0 || !joins {
		return problems, err
	}
	if !f.followsCommand() {
		versions := lists.Map(f.cluster.Members, func(m world.Member) string { return m.Version })
		if why := releases.WhyNotJoin(version, versions); why != "" {
			problems = append(problems, "it has "+why)
		}
		problems = append(problems, f.findOldData(ctx)...)
	}
	switch problems = append(problems, f.findWrongMembers()...); {
	case len(problems) > 0:
		return problems, nil
	case f.followsCommand(), f.writesCertificates():
		return trust.FindOpenAccess(ctx, f.Look, f.start, f.cluster)
	}
	return trust.FindTLSProblems(ctx, f.Look, f.start, f.cluster)
}

// followsCommand reports whether an earlier command may have changed the host: its binary, its data, and each file but
// those that are written whole afterwards.
func (f *firstStart) followsCommand() bool { return f.planned != nil && f.planned.RunsCommand }

// forgetUnknownSettings takes from the start what a draft lacks, and what a command may have changed.
func (f *firstStart) forgetUnknownSettings(hasUnknownParts bool) {
	mayBeCured := func(flag string) bool {
		set, _ := f.start.Setting(flag)
		return f.followsCommand() && !slices.Contains(f.planned.WrittenWhole, fileOf(set))
	}
	unknown := lists.Filter(f.start.Flags(), func(flag string) bool {
		return isUnknownSetting(flag, f.start.Value(flag)) || mayBeCured(flag)
	})
	f.knowsDirectories = !slices.Contains(unknown, "data-dir") && !slices.Contains(unknown, "wal-dir")
	f.start = f.start.Partial(unknown, hasUnknownParts || mayBeCured("initial-cluster")) // its file is meant to have all settings
}

// findRefusals returns the version of etcd, and why that would not start with any data.
func (f *firstStart) findRefusals(ctx context.Context) (version string, problems []string, err error) {
	host := present{f.Host, new(bool)}
	if f.followsCommand() {
		version, _, _ = f.start.Version(ctx, host, nil) // the command may install the binary
		return version, f.findInventedFlags(version), nil
	}
	found, err := nextstart.FindStartProblems(ctx, host, f.start)
	problems = found.Program
	if found.Version != "" { // else a wrapper may have flags of its own
		problems = append(problems, found.Settings...)
	}
	return found.Version, slices.DeleteFunc(problems, plans.HasUnknownText), err
}

// findInventedFlags names the flags that no version of etcd has, so that no other binary is a cure.
func (f *firstStart) findInventedFlags(version string) (problems []string) {
	if version == "" { // a wrapper may have flags of its own
		return nil
	}
	for _, flag := range f.start.Flags() {
		set, _ := f.start.Setting(flag)
		isInvented := strings.HasPrefix(set.Name, "-") && !etcdflags.IsKnown(flag) && !plans.HasUnknownText(flag)
		if why := nextstart.Unsupported(version, flag); isInvented && why != "" {
			problems = append(problems, why)
		}
	}
	return problems
}

func fileOf(set etcdunit.Setting) string {
	file, _, _ := strings.Cut(set.At, ":")
	return file
}

// warnOfMisspellings names the variables and keys of a configuration file that the plan writes, and that nearly are a
// setting. etcd ignores them, and starts.
func (f *firstStart) warnOfMisspellings() {
	for _, flag := range f.start.Flags() {
		if etcdflags.IsKnown(flag) {
			continue
		}
		set, _ := f.start.Setting(flag)
		meant := etcdflags.Closest(flag)
		if meant == "" || strings.HasPrefix(set.Name, "-") || !f.isWritten(fileOf(set)) {
			continue
		}
		if strings.HasPrefix(set.Name, "ETCD_") {
			meant = etcdunit.VariableOf(meant)
		}
		f.Warn("etcd ignores "+set.Name, fmt.Sprintf("%s on %s sets %s, which is not a setting of etcd. Did you mean %s?", set.At, f.Host.Name(), set.Name, meant))
	}
}

const joinAdvice = "Write the results initial_cluster and initial_cluster_state of etcd_member_add into a file that etcd reads"

// findWrongMembers compares the initial cluster that reaches etcd with the member list. A task that writes a whole
// file cannot know whether etcd reads it.
func (f *firstStart) findWrongMembers() []string {
	changesFiles := f.planned != nil && f.planned.Files != nil // else the guard of the start judges the settings
	if !changesFiles || !f.start.ShowsAll() || !f.cluster.Known || f.cluster.Uncertain {
		return nil
	}
	members, state := f.start.Value("initial-cluster"), f.start.Effective("initial-cluster-state")
	if !f.start.Determines("initial-cluster-state") {
		state = "existing" // the run checks that
	}
	switch {
	case !f.start.Determines("initial-cluster", "name"):
		return nil
	case members == "":
		return []string{"its settings have no initial-cluster. " + joinAdvice}
	}
	for _, check := range f.cluster.MayJoin(f.start.Effective("name"), members, state).Checks {
		if check.ID == "Q16" && !check.Holds {
			return []string{check.Text + " (Q16). " + joinAdvice}
		}
	}
	return nil
}

// findOldData names the data that etcd would find. A member that joins needs none, and refuses that of another.
func (f *firstStart) findOldData(ctx context.Context) (problems []string) {
	if conflict := f.start.DataDirConflict(f.Cluster); conflict != "" && !f.start.GuessesDataDir() {
		return []string{conflict}
	}
	if !f.knowsDirectories {
		return nil
	}
	dirs := inspect.FindDirs(f.start, f.Cluster.DataDir)
	if files, _ := f.Host.ReadDir(ctx, dirs.WAL); len(files) > 0 { // an error shows no data
		return []string{dirs.WAL + " contains the WAL of another member, which no task moves aside"}
	}
	if _, err := f.Host.Stat(ctx, dirs.Database()); err == nil {
		return []string{f.Cluster.DataDir + " contains the data of another member, which no task moves aside"}
	}
	return nil
}

// isWritten reports whether an earlier task changes a file, so that only the run can try it.
func (f *firstStart) isWritten(file string) bool {
	state, _, _ := f.planned.Look(file)
	return state != world.Real
}

func (f *firstStart) writesCertificates() bool {
	return slices.ContainsFunc(f.start.Flags(), func(flag string) bool {
		return strings.HasSuffix(flag, "-file") && flag != "config-file" && f.isWritten(f.start.HostPath(f.start.Value(flag)))
	})
}
