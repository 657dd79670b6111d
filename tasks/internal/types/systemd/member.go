package systemd

import (
	"cmp"
	"context"
	"io/fs"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// membership is the settings with which a member starts that decide which cluster it joins;
// "" if not set.
type membership struct {
	Name           string `json:"name"`
	InitialCluster string `json:"initial_cluster"`
	State          string `json:"state"`
}

func membershipOf(start etcdunit.Start) membership {
	return membership{start.Value("name"), start.Value("initial-cluster"), start.Value("initial-cluster-state")}
}

// readMember determines what a member would start with after the drop-in is written, with all
// other files of the unit. If the plan changes them first, this is known only during the run.
func (s *dropinState) readMember(ctx context.Context, l engine.Look, a dropinArgs) error {
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, a.Unit, a.Name)
	if err == nil {
		err = c.Put(ctx, a.path(), a.content(), etcdunit.Dropin)
	}
	if err == nil {
		s.Member = new(membershipOf(c.Start()))
		s.Member.Name = c.Start().Effective("name") // only all files together show that it is not set
		s.Obstacles, err = c.Start().FindObstacles(ctx, l.Host)
		s.Obstacles = slices.DeleteFunc(s.Obstacles, plans.HasUnknownText)
	}
	return plans.IgnoreImagined(err)
}

// memberWith returns the membership that a drop-in sets; an empty one if it sets none.
func (s dropinState) memberWith(a dropinArgs) membership {
	settings, err := parseDropin(a.content())
	argvs, _, commandErr := execStarts(settings)
	env, envErr := environmentOf(settings)
	if cmp.Or(err, commandErr, envErr) != nil {
		return membership{} // checkDropin reports it
	}
	if len(argvs) == 0 {
		argvs = [][]string{{"etcd"}} // it only adds variables
	}
	u := conn.Unit{LoadState: "loaded", ExecStart: argvs}
	for name, value := range env {
		u.Environment = append(u.Environment, name+"="+strings.ReplaceAll(value, "%%", "%"))
	}
	for _, argv := range argvs {
		for i, w := range argv {
			argv[i] = strings.ReplaceAll(w, "%%", "%")
		}
	}
	start, err := etcdunit.Read(context.Background(), noFiles{}, u)
	if err != nil {
		return membership{}
	}
	m := membershipOf(start)
	if m.InitialCluster == "" && m.State == "" {
		return membership{}
	}
	return plans.ValueOr(s.Member, m) // also with what other files say
}

// noFiles is a host without files: what a drop-in says by itself.
type noFiles struct{ conn.Reader }

func (noFiles) ReadFile(context.Context, string) ([]byte, error)     { return nil, fs.ErrNotExist }
func (noFiles) Stat(context.Context, string) (conn.Info, error)      { return conn.Info{}, fs.ErrNotExist }
func (noFiles) ReadDir(context.Context, string) ([]conn.Info, error) { return nil, fs.ErrNotExist }

// check compares a member's settings with the member list: Q16 for a member that joins, Q17
// for any.
func (m membership) check(c *world.Cluster) (checks []world.Check) {
	if m == (membership{}) || plans.HasUnknownText(m.Name+m.InitialCluster+m.State) {
		return nil
	}
	if m.InitialCluster != "" && m.State == "existing" && c.Known {
		checks = c.MayJoin(m.Name, m.InitialCluster, m.State).Checks
	} else if m.InitialCluster != "" && !hasSpecifier([]string{m.Name}) {
		checks = append(checks, world.CheckOwnName(m.Name, m.InitialCluster))
	}
	return append(checks, c.MayConfigure(m.State).Checks...)
}
