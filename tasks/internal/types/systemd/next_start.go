package systemd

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
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// What a member runs and what its unit would start are two things: a package or a person may have
// changed program and settings since. A start names what differs. A restart is refused if the
// member would not come back, or if the step to the other release is not safe. With keep_release, a
// start is refused if its release is more than one away from that of another member, or below the cluster version.

// nextStart is what the unit of a member would start.
type nextStart struct {
	nextstart.NextStart
	Image bool `json:"image,omitempty"` // Version is that of a container's image
	// Early says that a plan changes the host first. The program was asked as it is now.
	Early bool `json:"early,omitempty"`

	clusterVersion string // see readClusterVersion
}

// present is a host that answers questions also after a plan has changed it.
type present struct {
	conn.Reader
	early *bool
}

func (p present) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	result, err := p.Reader.Query(ctx, c)
	if errors.Is(err, engine.ErrImagined) {
		*p.early, c.Unaffected = true, true
		return p.Reader.Query(ctx, c)
	}
	return result, err
}

func readNextStart(ctx context.Context, r conn.Reader, unit string, u conn.Unit, start etcdunit.Start) (n nextStart, err error) {
	if u.Planned { // start has what systemd knows
		c, err := etcdunit.ReadConfiguration(ctx, r, unit, "")
		if err != nil {
			return n, plans.IgnoreImagined(err)
		}
		start = c.Start()
	}
	if u.ActiveState != "active" {
		u.MainPID = 0 // nothing is lost if it does not come back
	}
	_, n.Image = start.Image()
	n.NextStart, err = nextstart.ReadNextStart(ctx, present{r, &n.Early}, start, u.MainPID)
	if program := start.Program(); n.Early && !n.Image && path.IsAbs(program) {
		if info, err := r.Stat(ctx, program); err != nil || info.MTime.IsZero() { // the plan writes it
			return nextStart{}, nil
		}
	}
	if err != nil {
		return nextStart{}, plans.IgnoreImagined(err)
	}
	return n, nil
}

// readClusterVersion asks for the version that the members have agreed on, if all that answer are newer than n. It does
// not ask without a quorum: the answer would be a guess, and could refuse the start that a half-upgraded cluster needs.
func (n *nextStart) readClusterVersion(ctx context.Context, l engine.Look) {
	if n.Version == "" {
		return
	}
	c := recallCluster(ctx, l)
	if c.Budget().Healthy > 0 && releases.IsBefore(world.Release(n.Version), c.LowestRelease()) {
		n.clusterVersion = etcdclient.ClusterVersion(ctx, l)
	}
}

// isIncompatible reports whether a member that is down is known to be unable to run n in this cluster.
func (n nextStart) isIncompatible(c world.Cluster) bool {
	if n.clusterVersion == "" {
		return c.IsFarRelease(n.Version)
	}
	c.Version = n.clusterVersion
	return !c.MayInstall(n.Version).OK()
}

// after returns n with the changes that a plan makes on the host before.
func (n nextStart) after(w *world.World, host string) nextStart {
	h := w.Hosts[host]
	if !n.Early || h == nil {
		return n
	}
	switch {
	case h.Program == "":
	case !n.Image:
		n.Version, n.Problems = h.Program, nil // they are those of another program
	case h.Program != n.Version:
		n.Version, n.Problems = "", nil // the plan has not seen the tag change
	}
	if h.Units[w.Cluster.Unit] != "" {
		n.Changes, n.Problems = etcdunit.Changes{}, nil // the process is another one by then
	}
	return n
}

// runningOn returns the version that the member on a host runs; "" if it is not known.
func runningOn(w *world.World, host string) string {
	return plans.ValueOr(w.Cluster.OnHost(host), world.Member{}).Version
}

// isNewRelease reports whether n is of a later minor release than all members that answer.
func (n nextStart) isNewRelease(c *world.Cluster) bool {
	return c.LowestRelease() != "" && n.Version != "" && !slices.ContainsFunc(c.Members, func(m world.Member) bool {
		return m.Version != "" && !releases.IsBefore(world.Release(m.Version), world.Release(n.Version))
	})
}

// describe adds to the plan of a start what differs, and returns the results that the run is held
// to. That is the minor release: a site's own step may install another patch release.
func (n nextStart) describe(p engine.Planning, a unitArgs, planned *engine.Planned) (r unitResults) {
	n = n.after(p.World, p.Host)
	from := runningOn(p.World, p.Host)
	if from == "" && n.isNewRelease(&p.World.Cluster) {
		from = releases.Minor(p.World.Cluster.LowestRelease())
	}
	if from != "" && n.Version != "" && from != n.Version {
		verb := "upgrade"
		if releases.IsBefore(n.Version, from) {
			verb = "downgrade"
		}
		planned.Action.Do = fmt.Sprintf("%s etcd from %s to %s by a %s on", verb, from, n.Version, strings.TrimSuffix(a.State, "ed"))
		planned.Summary += fmt.Sprintf(", etcd %s -> %s", from, n.Version)
		r.Version = n.Version
	} else {
		planned.Unknown = append(planned.Unknown, "version")
	}
	if len(n.Settings) > 0 {
		planned.Summary += ", with changed settings: " + strings.Join(n.Settings, ", ")
	}
	if len(n.Files) > 0 {
		planned.Summary += ", with the changes in " + strings.Join(n.Files, ", ")
	}
	if r.Release = releases.Minor(n.Version); r.Release == "" || p.World.Cluster.Vague || a.State != "restarted" {
		planned.Unknown = append(planned.Unknown, "release")
	}
	return r
}

// check returns why the member on a host must not be restarted, started or unmasked.
func (n nextStart) check(host string, a unitArgs, w *world.World) (checks []world.Check) {
	n = n.after(w, host)
	restarts, from := a.State == "restarted", runningOn(w, host)
	if restarts && len(n.Problems) > 0 {
		checks = append(checks, world.Check{
			ID: "can-start", Text: fmt.Sprintf("etcd on %s would not come back: %s", host, strings.Join(n.Problems, "; ")),
			Help: "fix this on the host first. The member would also not come back after a reboot",
		})
	}
	keepsRunning := !restarts && from != ""
	changesRelease := n.Version != "" && world.Release(from) != world.Release(n.Version)
	if keepsRunning || !changesRelease || w.Cluster.OnHost(host) == nil {
		return checks
	}
	has := fmt.Sprintf("%s runs etcd %s, but would start %s", host, from, n.Version)
	if from == "" {
		// It may go back to the release of the cluster, which no other member runs any more.
		isWrong := n.isIncompatible(w.Cluster) || (restarts && n.isNewRelease(&w.Cluster))
		if !a.KeepRelease || !isWrong {
			return checks
		}
		from = w.Cluster.Members[slices.IndexFunc(w.Cluster.Members, func(m world.Member) bool { return m.Version != "" })].Version
		has = fmt.Sprintf("other members run etcd %s, but %s would start %s", from, host, n.Version)
	}
	help := "reinstall the cluster's etcd version: " + advice.Run("upgrade-member", "member="+host, "to="+from)
	if releases.IsBefore(from, n.Version) {
		help += ". Or upgrade all members, with a snapshot and checks: " + advice.Run("upgrade", "to="+n.Version)
	}
	why := ""
	switch v, floor := w.Cluster.MayInstall(n.Version), releases.Floor(releases.Minor(n.Version)); {
	case !v.OK():
		why = v.Checks[0].Text
	case releases.IsBefore(from, floor):
		why = "this step is safe only from " + floor + " or later"
	case a.KeepRelease:
		why = "that is a different minor version, and this task only restarts etcd"
	default:
		return checks
	}
	return append(checks, world.Check{ID: "same-release", Text: has + ": " + why, Help: help})
}
