package configure

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func (a args) checkBootstrap() error {
	isFirstMember := a.Member != nil && plans.ValueOr(a.State, "") == "new" && len(a.Like) == 0
	if a.Bootstraps && !isFirstMember {
		return &engine.ArgError{Arg: "bootstraps", Text: `this argument needs member and initial_cluster_state = "new", and cannot be used with like.`}
	}
	return nil
}

// observeBootstrap is observe for one of the first members of a new cluster.
func (a args) observeBootstrap(ctx context.Context, l engine.Look, c *etcdunit.Configuration) (s state, err error) {
	if !c.Starts() {
		why := cmp.Or(c.Unclear(), a.unit(l.Cluster)+" has no start command")
		return s.refuse(l, errors.New(why)), nil
	}
	if s.unlikeDropin, err = a.putFirstDropin(ctx, l.Cluster, c); err != nil {
		return s, err
	}
	if err := beginSettingsFile(ctx, l.Cluster, c); err != nil {
		return s, err
	}
	if why := c.Unclear(); why != "" {
		return s.refuse(l, errors.New(why)), nil
	}
	a.Settings = a.firstSettings(l.Cluster, c)
	problem, err := a.findUnsupported(ctx, l.Host, c.Start())
	if err != nil || problem != "" {
		return s.refuse(l, errors.New(problem)), err
	}
	if s.Settings, err = a.configure(ctx, l.Cluster, c); err != nil {
		return s.refuse(l, err), ctx.Err()
	}
	conflict, _ := nextstart.FindConflict(writtenIn(c), s.Settings)
	if why := cmp.Or(conflict, c.Start().DataDirConflict(l.Cluster)); why != "" {
		return s.refuse(l, errors.New(why)), nil
	}
	reasons, err := findObstacles(ctx, l, model{}, false, c.Start())
	if err != nil || len(reasons) > 0 {
		return s.refuse(l, errors.New(strings.Join(reasons, "; "))), err
	}
	err = s.compare(ctx, c, nil)
	s.Restart = s.needed()
	return s, err
}

// firstSettings returns the given settings with the data directory, if the host would use another one. They also remove
// any other way of finding the members, such as that of an earlier attempt, since etcd refuses two ways.
func (a args) firstSettings(cluster engine.Cluster, c *etcdunit.Configuration) map[string]string {
	settings := a.settings()
	delete(settings, "initial-cluster-state") // an inventory may have "existing", for later starts
	for _, flag := range c.Flags() {
		_, isGiven := settings[flag]
		if !isGiven && a.InitialCluster == nil && isOtherMethod(flag, settings) {
			settings[flag] = ""
		}
	}
	start := c.Start()
	dir, _ := start.DataDir()
	isRight := dir.Value == path.Clean(cluster.DataDir) && !start.GuessesDataDir()
	hasOwnPaths := start.InContainer() && path.Base(start.Argv[0]) != "etcd-wrapper" // which mounts ETCD_DATA_DIR itself
	if !isRight && !hasOwnPaths {
		settings["data-dir"] = cluster.DataDir
	}
	return settings
}

// isOtherMethod reports whether a flag of the host would compete with the way in which settings find the members. Options
// of a discovery, such as its proxy or password, do not.
func isOtherMethod(flag string, settings map[string]string) bool {
	if settings["initial-cluster"] != "" {
		return strings.HasPrefix(flag, "discovery")
	}
	return slices.Contains([]string{"initial-cluster", "discovery", "discovery-srv", "discovery-srv-name", "discovery-endpoints", "discovery-token"}, flag)
}

// putFirstDropin gives the drop-in to a host without settings whose unit starts the same binary. Otherwise whyNot has the reason.
func (a args) putFirstDropin(ctx context.Context, cluster engine.Cluster, c *etcdunit.Configuration) (whyNot string, err error) {
	binary, _, _ := strings.Cut(findCommand(plans.ValueOr(a.Dropin, "")), " ")
	file := "/etc/systemd/system/" + a.unit(cluster) + ".d/" + dropinOf(cluster)
	switch {
	case binary != c.Start().Argv[0]:
		return "starts another command than the template does", nil
	case c.Start().HasMember(), readsFile(c):
		return "has etcd settings of its own", nil
	}
	old, err := c.ReadFile(ctx, file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if len(old) > 0 {
		return "already has the drop-in " + dropinOf(cluster), nil
	}
	return "", c.Put(ctx, file, *a.Dropin, etcdunit.Dropin)
}

// beginSettingsFile puts a first setting into the configuration or environment file, which may be missing or have only
// comments. New settings are added beside existing ones, so the others follow it there.
func beginSettingsFile(ctx context.Context, cluster engine.Cluster, c *etcdunit.Configuration) error {
	name, _ := c.Start().Setting("name")
	file, _ := c.Value("config-file")
	isNamedByFlag := name.Name != "" && name.Name != etcdunit.VariableOf("name")
	switch {
	case c.Start().HasMember():
	case path.IsAbs(file) && !c.Start().InContainer():
		return beginFile(ctx, c, file, "name: "+etcdflags.DefaultName, etcdunit.ConfigFile)
	case file == "" && cluster.Layout == "debian" && !isNamedByFlag:
		return beginFile(ctx, c, cluster.EnvFile, `ETCD_NAME="`+etcdflags.DefaultName+`"`, etcdunit.EnvironmentFile)
	}
	return nil
}

// beginFile appends a line that sets the default name to a file without settings, if etcd then gets its name from that line.
func beginFile(ctx context.Context, c *etcdunit.Configuration, file, line string, kind etcdunit.FileKind) error {
	files, err := c.Files(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(files, func(f etcdunit.File) bool { return f.Path == file && (f.HasSettings || f.Packaged) }) {
		return nil
	}
	old, err := c.ReadFile(ctx, file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(old) > 0 {
		line = strings.TrimSuffix(string(old), "\n") + "\n" + line
	}
	before := *c
	if err := c.Put(ctx, file, line+"\n", kind); err != nil {
		return err
	}
	if name, _ := c.Start().Setting("name"); !strings.HasPrefix(name.At, file+":") {
		*c = before
	}
	return nil
}
