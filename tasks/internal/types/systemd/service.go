package systemd

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Service reads what the etcd of a host is to the cluster.
func Service() *engine.Type {
	return engine.Define(engine.Spec[serviceArgs, serviceResults, serviceResults]{
		Name: "etcd_service",
		Doc: "Finds out which member's data a host has, whether the cluster has that member, whether it serves, and what prevents starting it. " +
			"It also works if no member answers. With wait, it waits until a member that was started serves.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, Timeout: time.Minute,
		Usual:   engine.Usual{Seconds: 0.3},
		Observe: observeService, Watch: watchService, Plan: planService,
		Report: func(_ serviceArgs, r serviceResults) serviceResults { return r },
	})
}

type serviceArgs struct {
	Wait bool `play:"wait" default:"false" doc:"Wait until the member serves, or until it is clear that it runs and only other members keep it from serving. The task fails as soon as etcd has exited and will not be restarted, or has exited twice."`

	LeftBy *string `play:"left_by,nosecret" default:"none" doc:"The ID of a run that has ended or is taken over, so that its mask is not an obstacle."`
}

type serviceResults struct {
	MemberID  string `play:"member_id" doc:"The ID of the member whose data the host has, hex; empty if there is no readable WAL."`
	ClusterID string `play:"cluster_id" doc:"The ID of the cluster that this data belongs to, hex; empty if there is no readable WAL."`
	Foreign   bool   `play:"foreign" doc:"Whether the data is known to belong to a different cluster. It is compared with the cluster that answers or, if none does, with the inventory's id."`
	DataPath  string `play:"data_path" doc:"The data directory, with symbolic links resolved; empty if it does not exist."`
	LogPath   string `play:"log_path" doc:"The WAL directory, with symbolic links resolved; empty if it does not exist."`
	Answers   bool   `play:"answers" doc:"Whether any member of the cluster answers, so that the member list is known."`
	Elsewhere bool   `play:"elsewhere" doc:"Whether it answers only at the client URLs in the host's settings, and at none of the inventory's."`
	Quorum    bool   `play:"quorum" doc:"Whether the cluster has a quorum."`
	Listed    bool   `play:"listed" doc:"Whether the member list has the member of this data, or one with the host's peer URLs."`
	Serves    bool   `play:"serves" doc:"Whether that member serves."`
	Needed    bool   `play:"needed" doc:"Whether it serves, and the cluster has no quorum without it."`
	Alone     bool   `play:"alone" doc:"Whether it serves, and is the only member."`
	Listens   bool   `play:"listens" doc:"Whether it serves, and answers at a peer URL that the inventory has for the host."`
	Runs      bool   `play:"runs" doc:"Whether the unit has a process, of whichever cluster."`
	Masked    bool   `play:"masked" doc:"Whether the unit is masked."`
	Disabled  bool   `play:"disabled" doc:"Whether the unit is known not to start at boot. A mask by systemctl hides that."`
	Obstacle  string `play:"obstacle" doc:"Why etcd must not be started there, and what to do: its data is missing or does not belong to a member (Q20), an unfinished run has masked it, or its unit has no file but a mask. Empty if it may be started."`
	NoCopy    string `play:"no_copy" doc:"Why a start needs a copy of the member's data that cannot be made, in full sentences; empty if it needs none, or if there is enough free space. See allow_no_copy of systemd_unit."`
	Waits     string `play:"waits" doc:"With wait: why the member runs without being seen to serve, such as too few other members for a quorum; empty if it serves."`

	ClientURLs []string `play:"client_urls" doc:"The client URLs that the member has published, if it serves."`
}

func observeService(ctx context.Context, l engine.Look, a serviceArgs) (r serviceResults, err error) {
	if err := etcdclient.CheckCredentials(l.Cluster); err != nil {
		return r, engine.Tag(err, conn.ErrRefused)
	}
	u, err := readUnit(ctx, l.Host, l.Cluster.Unit)
	if err != nil {
		return r, err
	}
	r.Runs = u.ActiveState == "active" || u.MainPID != 0
	r.Masked, r.Disabled = etcdunit.IsMasked(u) || u.Held, stateOf(u).Disabled
	start, err := etcdunit.ReadUnmasked(ctx, l.Host, u, l.Cluster.Unit)
	if err != nil {
		return r, err
	}
	etcdunit.ElectionsOf(l).Note(start)
	data, err := r.readData(ctx, l.Host, l.Cluster.DataDir, start)
	if err != nil {
		return r, err
	}
	if a.Wait && !l.Began.IsZero() { // a plan does not wait
		return r, r.awaitService(ctx, l, data)
	}
	c := etcdclient.Survey(ctx, l, l.Cluster.Endpoints)
	if c.Refused || c.Split {
		return r, etcdclient.UnheardError(c)
	}
	if c.ID == "" && u.ActiveState == "active" {
		c = surveyAtOldAddress(ctx, l, start, data)
		r.Elsewhere = c.Known
	}
	m := r.findMember(&c, l.Host.Name(), data)
	if r.Serves {
		r.Needed = !m.Learner && c.Budget().Tolerance() == 0
		r.Alone = len(c.Members) == 1
		r.ClientURLs = m.ClientURLs
		r.Listens = slices.ContainsFunc(l.Cluster.PeerURLs[l.Host.Name()], func(u string) bool { return answersAt(ctx, l.Host, u) })
	} else if a.Wait {
		r.Waits = "it does not serve now"
	}
	r.Foreign = isForeign(l, &c, data)
	if r.Obstacle, err = whyHeld(ctx, l, u, plans.ValueOr(a.LeftBy, "")); r.Obstacle == "" && err == nil {
		r.Obstacle, err = whyOnlyMask(ctx, l.Host, u, l.Cluster.Unit)
	}
	if r.Obstacle == "" && !r.Serves {
		r.Obstacle = whyWrongData(l, &c, m, data)
	}
	mayBeStarted := r.Obstacle == "" && !r.Serves && !a.Wait
	if mayBeStarted && err == nil {
		r.NoCopy, err = whyNoCopy(ctx, l, &c, start)
	}
	return r, err
}

// readData reads whose data a host has in dir, and notes what it finds.
func (r *serviceResults) readData(ctx context.Context, host conn.Reader, dir string, start etcdunit.Start) (world.Data, error) {
	owner, real, err := inspect.FollowOwner(ctx, host, dir, start)
	r.DataPath, r.LogPath, r.MemberID, r.ClusterID = real.Data, real.WAL, owner.Member, owner.Cluster
	return owner.Data, err
}

// surveyAtOldAddress surveys the cluster at the client URLs in the settings of a host that runs etcd, if the
// inventory has other ones. The cluster is not Known unless it is that of the host's data.
func surveyAtOldAddress(ctx context.Context, l engine.Look, start etcdunit.Start, data world.Data) world.Cluster {
	advertised := start.Value("advertise-client-urls") // without it there is nothing to ask
	urls := lists.Filter(strings.Split(advertised, ","), func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && !slices.Contains(l.Cluster.Endpoints, text) &&
			u.Hostname() != "" && !world.AreDefaultURLs([]string{text})
	})
	if len(urls) > 0 {
		if c := etcdclient.Survey(ctx, l, urls); c.Known && c.ID == data.Cluster {
			return c
		}
	}
	return world.Cluster{}
}

// findMember returns the member of the data, or else the one with the host's peer URLs; nil if the
// cluster has neither, or is not known. It notes what the survey says of both.
func (r *serviceResults) findMember(c *world.Cluster, host string, data world.Data) *world.Member {
	r.Answers, r.Quorum, r.Listed, r.Serves = c.Known, c.Known && !c.Budget().LacksQuorum(), false, false
	if !c.Known {
		return nil
	}
	m := c.Member(data.Member)
	if m == nil || data.Cluster != c.ID {
		m = c.OnHost(host)
	}
	r.Listed, r.Serves = m != nil, m != nil && m.Health == world.Healthy
	return m
}

func isForeign(l engine.Look, c *world.Cluster, data world.Data) bool {
	if c.Known {
		return world.IsOtherCluster(data.Cluster, c.ID)
	}
	return world.IsOtherCluster(data.Cluster, l.Cluster.ID)
}

// whyHeld says why the mask that a run has written must stay; "" if there is none, or if the run is over.
// An open run may have changed data or settings halfway, and a start with them could split the cluster.
func whyHeld(ctx context.Context, l engine.Look, u conn.Unit, leftBy string) (string, error) {
	id, err := inspect.MaskedBy(ctx, l.Host, u)
	if err != nil || id == "" || id == l.RunID || id == leftBy {
		return "", err
	}
	switch record, err := runs.OpenRun(l.StateDir, id); {
	case err != nil:
		return fmt.Sprintf("run %s has masked etcd, and this machine has no readable record of it. "+
			"Resume or abort the run on the machine where it was started, or let %s take it over. If the run has finished, remove %s on the host",
			id, advice.Inline("repair"), etcdunit.FindMask(u)), nil
	case record.State != runs.RunOK && record.State != runs.RunAborted:
		return fmt.Sprintf("run %s has masked etcd, and has not finished. Finish it with %s, or close it with %s", id, advice.Inline("resume", id), advice.Inline("abort", id)), nil
	}
	return "", nil
}

// whyWrongData is Q20 for a member that has run before, also where no member answers: without its log, etcd
// would then create an empty cluster in the place of the old one.
func whyWrongData(l engine.Look, c *world.Cluster, m *world.Member, data world.Data) string {
	remedy := " (Q20). " + advice.Inline("check") + " shows how the member gets the cluster's data again"
	switch {
	case !data.Known:
		return fmt.Sprintf("%s cannot be read, so it is unknown whose data is there (Q20). Check the disk, and that the SSH user can read the directory", l.Cluster.DataDir)
	case isForeign(l, c, data):
		return "its data belongs to another cluster, " + data.Cluster + remedy
	case c.Known && data.Member != "" && c.Member(data.Member) == nil:
		return fmt.Sprintf("its data belongs to member %s, which is not in the member list", data.Member) + remedy
	case c.Known && m == nil:
		return "no member has its peer URLs" + remedy
	case data.Member == "" && (m == nil || m.Name != ""):
		return "it has no readable WAL, so etcd would start without entries that it has acknowledged" + remedy
	}
	return ""
}

func planService(p engine.Planning, a serviceArgs, r serviceResults) (engine.Planned, serviceResults) {
	switch {
	case a.Wait:
		return engine.Planned{Summary: "waits until the member serves", Unknown: []string{"answers", "quorum", "listed", "serves", "waits"}}, r
	case !p.Observed:
		return engine.Planned{Summary: "the member of the host, and whether it serves"}, r
	case r.Serves:
		return engine.Planned{Summary: "its member serves"}, r
	case r.MemberID == "":
		return engine.Planned{Summary: "the host has no WAL"}, r
	}
	return engine.Planned{Summary: fmt.Sprintf("it has the data of member %s of cluster %s, which does not serve here", r.MemberID, r.ClusterID)}, r
}
