package flags

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Settings compares the settings that etcd would start with on a host with the inventory.
func Settings() *engine.Type {
	return engine.Define(engine.Spec[settingsArgs, settingsResults, settingsResults]{
		Name: "etcd_settings",
		Doc: "Reads the settings that etcd would start with on a host, from flags, variables, environment files, start scripts and its " +
			"configuration file, and compares its data directory with the inventory. Differences are a result, not an error.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true,
		Usual:   engine.Usual{Seconds: 0.2},
		Remedy:  "Install what is missing on that host, or correct the file.",
		Observe: observeHost, Plan: planSettings, SensitiveOf: sensitiveOfSettings, Recall: recallSettings,
		Report: func(_ settingsArgs, r settingsResults) settingsResults { return r },
	})
}

type settingsArgs struct {
	Unit     *string `play:"unit,unit,nosecret" doc:"The unit that runs etcd." default:"cluster.unit"`
	MovesLog bool    `play:"moves_log" doc:"The playbook also moves a WAL that is outside the data directory, so that is not a problem." default:"false"`
	Joins    bool    `play:"joins" doc:"A new member is to start on this host, so it is a problem if the member could not create its data and WAL in the right directories." default:"false"`

	Values    bool  `play:"values" doc:"Also return all settings, in the results values and running_values." default:"false"`
	Sensitive *bool `play:"sensitive" doc:"Whether values and running_values are sensitive, and so are neither shown nor recorded. A resumed run then reads them again, as they are at that time." default:"true"`
}

type settingsResults struct {
	DataDir  string   `play:"data_dir" doc:"The data directory; empty if it is not set or cannot be determined."`
	WALDir   string   `play:"wal_dir" doc:"The WAL directory; empty if it is in the data directory."`
	Config   string   `play:"config_file" doc:"The configuration file, and where it is set. With a configuration file, etcd ignores all flags and variables, including those that a playbook writes. Empty if there is none, or if it is set only in the file that playbooks overwrite."`
	Problems []string `play:"problems" doc:"Why this host cannot run the member, or a playbook cannot safely move or replace its data. Reasons are: the binary or the user does not exist, the unit does not run etcd, kubeadm, k3s or RKE2 runs it, the WAL is outside the data directory, data directory or user differ from the inventory, the next start would force a new cluster, or settings cannot be determined. Each names the file and the line."`
	Member   bool     `play:"member" doc:"Whether the settings are those of a cluster's member. A new host, or one with only an etcd package, has none."`
	AtBoot   bool     `play:"at_boot" doc:"Whether the host starts the unit at each boot. A unit without section [Install] is left to whatever starts it, and counts as started at boot."`
	Program  string   `play:"program" doc:"The etcd binary that the unit starts, or the binary that runs etcd, such as a container runtime; empty if the unit has no start command."`
	Version  string   `play:"version" doc:"The version of that etcd; empty if it is unknown."`
	User     string   `play:"user" doc:"The user that etcd runs as; empty if it is unknown."`
	Mounted  bool     `play:"mounted" doc:"Whether the data directory is a mount point, which cannot be renamed."`
	Listen   string   `play:"listen_client_urls" doc:"The URLs on which etcd listens for clients, separated by commas; empty if they are not set or cannot be determined."`
	Quota    int64    `play:"quota" doc:"The size of the database in bytes at which etcd refuses writes (--quota-backend-bytes); 0 if there is no limit, or if it cannot be determined."`
	JWT      bool     `play:"jwt" doc:"Whether etcd issues JWTs to clients that authenticate (--auth-token=jwt), instead of simple tokens."`
	Manager  string   `play:"manager" doc:"The tool that runs etcd on this host so that playbooks may not change it: k3s, rke2, or kubeadm if the inventory names a service as its unit; empty if there is none."`

	PeerURLs   []string `play:"peer_urls" doc:"The URLs that the member advertises to its peers; empty if they are not set or cannot be determined."`
	ClientURLs []string `play:"client_urls" doc:"The URLs that the member advertises to clients."`

	LogLinked bool `play:"log_linked" doc:"Whether etcd reaches its WAL through a symbolic link. With moves_log, wal_dir is then where the link points. A new WAL does not keep the link, so a playbook that creates a WAL sets wal-dir."`

	Values  *map[string]string `play:"values" json:"-" doc:"The settings of the next start, by the name of the flag without leading dashes. Flags that are not set are missing. It is null without values = true, or if not all settings can be determined. It is sensitive, unless sensitive = false."`
	Running *map[string]string `play:"running_values" json:"-" doc:"Like values, for the running etcd process; also null if none runs. A configuration file is read as it is now."`
}

func (a settingsArgs) unit(c engine.Cluster) string { return plans.ValueOr(a.Unit, c.Unit) }

func observeSettings(ctx context.Context, l engine.Look, a settingsArgs) (st settingsResults, err error) {
	l.Host = conn.Remember(l.Host) // several checks read the same files
	c := l.Cluster
	c.Unit = a.unit(c)
	h, err := inspect.Read(ctx, l.Host, c)
	if err != nil {
		return st, err
	}
	if a.Values {
		st.Values = listValues(h.Next)
		st.Running = listValues(h.Now)
	}
	switch m := h.Manager; {
	case m.Name != "":
		st.Manager = m.Name
		st.addProblem("%s runs etcd (%s), and only that tool may change this member. %s", m.Name, m.At, m.Advice())
		return st, nil
	case h.NoUnit && etcdunit.TraitsOf(c.Unit).Missing != "":
		st.addProblem("%s", etcdunit.TraitsOf(c.Unit).Missing)
	case h.WhyUncontrolled() != "":
		st.addProblem("%s", h.WhyUncontrolled())
	case h.WhyNotEditable() != "": // a recovery would find that only after it has replaced the data
		st.addProblem("%s", h.WhyNotEditable())
	}
	if st.AtBoot = h.StartsAtBoot(); h.Unread != nil || len(h.Next.Argv) == 0 {
		return st, h.Unread
	}
	etcdunit.ElectionsOf(l).Note(h.Next)
	if err := st.describeProgram(ctx, l, h.Next); err != nil {
		return st, err
	}
	st.Member, _ = h.HasMember()
	if conflict := h.Now.DataDirConflict(c); conflict != "" && st.Member && h.Next.GuessesDataDir() && !h.Now.InContainer() {
		st.addProblem("%s", conflict)
	}
	return st, st.compareWithInventory(ctx, l, a, h.Next)
}

func (st *settingsResults) addProblem(format string, args ...any) {
	st.Problems = append(st.Problems, fmt.Sprintf(format, args...))
}

// describeProgram finds out whether the host can run the unit's etcd at all, and which one.
func (st *settingsResults) describeProgram(ctx context.Context, l engine.Look, start etcdunit.Start) error {
	st.Program, st.User = start.Program(), start.User()
	var version string
	var versionErr error
	var asked sync.WaitGroup
	asked.Go(func() { version, _, versionErr = start.Version(ctx, l.Host, nil) })
	obstacles, err := start.FindObstacles(ctx, l.Host)
	asked.Wait()
	if err != nil || len(obstacles) > 0 { // then the error of asking for the version says nothing new
		st.Problems = append(st.Problems, obstacles...)
		return err
	}
	st.Version = version
	return versionErr
}

func (st *settingsResults) compareWithInventory(ctx context.Context, l engine.Look, a settingsArgs, start etcdunit.Start) error {
	by, unclear := start.ForcesNewCluster()
	data, noData := start.DataDir()
	log, noLog := start.LogOutside(l.Cluster.DataDir)
	if why := cmp.Or(unclear, noData, noLog); why != "" && !slices.ContainsFunc(st.Problems, func(p string) bool { return strings.HasPrefix(p, why) }) {
		st.addProblem("the settings of etcd cannot be determined: %s", why)
	}
	if by != "" {
		st.addProblem("the next start of etcd would force a new cluster (%s)", by)
	}
	if log.Name != "" {
		st.WALDir = log.Value
		if !a.MovesLog {
			st.addProblem("etcd keeps its WAL outside the data directory (%s)", log)
		}
	}
	if file, _ := start.Setting("config-file"); file.Value != "" && !strings.HasPrefix(file.At, settingsFile(l.Cluster)+":") {
		st.Config = file.String()
	}
	if conflict := start.UserConflict(ctx, l.Host, l.Cluster); conflict != "" {
		st.addProblem("%s", conflict)
	}
	if data.Name != "" {
		st.DataDir = data.Value
	}
	if conflict := start.DataDirConflict(l.Cluster); conflict != "" {
		if counts, err := dataDirCounts(ctx, l, start, data); err != nil {
			return err
		} else if counts {
			st.DataDir = data.Value
			st.addProblem("%s. If the host is right, set this line in the member block of %s: data_dir = %q", conflict, l.Host.Name(), data.Value)
		} else if data.Name != "" && !start.HasMember() {
			st.DataDir = path.Clean(l.Cluster.DataDir) // which it gets from a member
		}
	}
	st.JWT = strings.HasPrefix(start.Value("auth-token"), "jwt")
	st.Listen, st.Quota = start.Value("listen-client-urls"), start.Quota()
	st.PeerURLs, st.ClientURLs = start.AdvertisedURLs()
	dir := cmp.Or(st.DataDir, l.Cluster.DataDir)
	if dir == "" {
		return nil
	}
	return st.followLinks(ctx, l.Host, a, start, path.Clean(dir))
}

// settingsFile returns the file with settings that playbooks overwrite.
func settingsFile(c engine.Cluster) string {
	if c.Layout == "debian" {
		return c.EnvFile
	}
	return path.Join("/etc/systemd/system", c.Unit+".d", c.Dropin)
}

// dataDirCounts reports whether a data directory that differs from the inventory's is the one
// that the member will have. Some count only if they have a member's data: that of a host
// without settings of a member, which gets those of one before etcd starts; etcd's default;
// and in Debian's layout one that a variable sets, since the environment file that a playbook
// writes overrides it.
func dataDirCounts(ctx context.Context, l engine.Look, start etcdunit.Start, data etcdunit.Setting) (bool, error) {
	overridden := l.Cluster.Layout == "debian" && strings.HasPrefix(data.Name, "ETCD_")
	if data.Name != "" && start.HasMember() && !overridden {
		return true, nil
	}
	return pathstate.Exists(ctx, l.Host, path.Join(data.Value, "member"))
}

func planSettings(p engine.Planning, a settingsArgs, st settingsResults) (engine.Planned, settingsResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Summary: "the settings that etcd would start with"}, settingsResults{}
	case len(st.Problems) > 0:
		return engine.Planned{Summary: strings.Join(st.Problems, "; ")}, st
	case st.DataDir == "":
		return engine.Planned{Summary: a.unit(p.Cluster) + " sets no data directory"}, st
	}
	return engine.Planned{Summary: "data and WAL in " + st.DataDir}, st
}
