package etcd2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startlimit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

func forceNewClusterType() *engine.Type {
	return engine.Define(engine.Spec[forceArgs, forceState, forceResults]{
		Name: "etcd2_force_new_cluster", Purpose: engine.RecoversCluster,
		DeedOf: func(a forceArgs, unknown map[string]bool) engine.Deed {
			return engine.Deed{Unit: a.Unit, IsVague: unknown["unit"]}
		},
		Doc: "Starts a member whose settings force a new cluster, and waits until it is the only member. This removes all other members permanently. " +
			"The data directory has to contain a member's WAL, because etcd would otherwise create an empty cluster without an error. etcd has to be " +
			"stopped on the other hosts, because they would otherwise form a second cluster. Remove the settings afterwards in an always block, before adding members.",
		Effect: engine.Destroy, Where: engine.OnHost, Timeout: 5 * time.Minute, Surveyed: true, Usual: engine.Usual{Seconds: 3},
		Check:   func(a forceArgs) error { return a.Check() },
		Observe: observeForce, Plan: plans.Saying("force a new cluster", planForce), Precheck: precheckForce, Guard: guardForce, Apply: applyForce,
		Settle: settleForce, Verify: verifyForce, Advance: advanceForce, Loses: findLossOfForce,
	})
}

// forceArgs is the arguments of etcd2_force_new_cluster.
type forceArgs struct {
	Unit        string   `play:"unit,cluster,unit,nosecret" doc:"The unit of etcd. Its settings have to contain ETCD_FORCE_NEW_CLUSTER=true."`
	DataDir     string   `play:"data_dir,cluster,abspath,nosecret" doc:"The member's data directory."`
	Lost        []string `play:"lost" default:"none" doc:"Names of hosts that are permanently lost, and not connected to. On every other host of the inventory, etcd has to be stopped and masked, by systemd_unit with state = \"masked\" or systemctl mask."`
	LostMembers []string `play:"lost_members,nosecret" doc:"Names or IDs of members that the inventory omits, and that are permanently lost. No member may answer at their peer URLs." default:"none"`
	v2client.Reach
}

// forceResults is the results of etcd2_force_new_cluster.
type forceResults struct {
	MemberID     string `play:"member_id" doc:"The ID of the remaining member, hex; the same as before."`
	ClusterID    string `play:"cluster_id" doc:"The ID of the cluster, hex; the same as before."`
	Index        uint64 `play:"index" doc:"The index of the last WAL entry before the start. etcd drops entries that had no quorum."`
	InvocationID string `play:"invocation_id" doc:"Identifies this start of the unit."`
}

// forceState is the state before the start. The journal keeps it.
type forceState struct {
	Looked     bool              `json:"looked"` // false if a plan only predicts the host's state
	Active     string            `json:"active"`
	Invocation string            `json:"invocation"`
	Force      forceSetting      `json:"force"`
	Data       dataResults       `json:"data"`
	Alone      bool              `json:"alone"`     // it runs, serves agreed reads, and is the only member
	Others     []string          `json:"others"`    // IDs of the other members, if it runs and is not the only one
	Held       map[string]string `json:"held"`      // for each host on which etcd may run or start, the reason
	Answering  []string          `json:"answering"` // hosts on whose peer port something listens

	limit   time.Duration // TimeoutStartSec; zero if there is none
	omitted world.Verdict
}

func observeForce(ctx context.Context, l engine.Look, a forceArgs) (s forceState, err error) {
	if s.Data, err = readUnitData(ctx, l, a.Unit, a.DataDir); err != nil {
		return s, err
	}
	var u conn.Unit
	s.Force, u = readForceSetting(ctx, l.Host, a.Unit)
	s.Looked, s.Active, s.Invocation = true, u.ActiveState, u.InvocationID
	s.limit = u.TimeoutStart
	if s.Active == "active" {
		if err := s.readMembers(ctx, l, a); err != nil || s.Alone {
			return s, err
		}
	}
	s.Held, s.Answering = checkOtherHosts(ctx, l, a)
	if !l.Began.IsZero() { // a plan has precheckForce
		s.omitted = a.findOmitted(ctx, l, world.Cluster{}).Judge(a.LostMembers)
	}
	return s, nil
}

// readMembers asks the running member whether it is the only one.
func (s *forceState) readMembers(ctx context.Context, l engine.Look, a forceArgs) error {
	acc, err := v2client.New(l, a.Reach)
	if err != nil {
		return err
	}
	list, err := acc.ReadList(ctx)
	for _, u := range l.Cluster.PeerURLs[l.Host.Name()] {
		if err == nil {
			break
		}
		// A member that waits for a quorum serves no clients, but still answers its peers.
		var byPeer *v2client.Listing
		if byPeer, err = acc.ReadListFromPeer(ctx, u); err == nil {
			list = *byPeer
		}
	}
	if err != nil {
		return nil // it may not answer yet
	}
	for _, m := range list.Members {
		if m.ID != s.Data.MemberID {
			s.Others = append(s.Others, m.ID)
		}
	}
	s.Alone = list.Linear && len(s.Others) == 0 && len(list.Members) == 1
	return nil
}

func planForce(p engine.Planning, a forceArgs, s forceState) (engine.Planned, forceResults) {
	r := forceResults{MemberID: s.Data.MemberID, ClusterID: s.Data.ClusterID, Index: s.Data.Index, InvocationID: s.Invocation}
	if p.Observed && s.Alone {
		return engine.Planned{Summary: "it is already the only member"}, r
	}
	planned := engine.Planned{
		Needed: true, Unknown: []string{"invocation_id"},
		Action: engine.Action{Do: "force a new cluster with the data of", Whom: p.Host},
	}
	if !p.Observed {
		planned.Unknown = append(planned.Unknown, "member_id", "cluster_id", "index")
	}
	if s.limit > 0 || !p.Observed {
		planned.Details = append(planned.Details, startlimit.Describe(s.limit))
	}
	name := p.Host
	var gone []string
	for _, m := range p.World.Cluster.Members {
		if m.Host == p.Host && m.Host != "" {
			name = m.Label()
			continue
		}
		gone = append(gone, m.Label())
	}
	if !p.World.Cluster.Known || len(gone) == 0 {
		planned.Summary = name + " becomes the only member"
		return planned, r
	}
	planned.Summary = fmt.Sprintf("%s becomes the only member; members %d -> 1, quorum -> 1", name, len(gone)+1)
	planned.Details = append(planned.Details, engine.Detail{Name: "removed", Value: strings.Join(gone, ", ")})
	return planned, r
}

// precheckForce refuses a member that would not serve the v2 API, over which the new cluster is verified. It
// also finds the members that the inventory omits.
func precheckForce(ctx context.Context, l engine.Look, a forceArgs, w *world.World) error {
	if l.Host == nil {
		return nil
	}
	host := l.Host.Name()
	if err := route.CheckVisible(ctx, l, host, nil); err != nil {
		return err
	}
	r, now, err := inspect.ReadStart(ctx, l, host)
	if err != nil {
		return err
	}
	version, _, _ := now.Next.Version(ctx, r, nil) // "" if it is not known
	isOff := v2data.IsAPIOff(now.Next)
	if planned, err := etcdunit.ReadConfiguration(ctx, l.Host, a.Unit, ""); err == nil { // an earlier task may switch it on
		isOff = isOff && v2data.IsAPIOff(planned.Start())
	}
	switch {
	case !v2data.MayHave(version):
		return engine.Definite(fmt.Errorf("%s has etcd %s, which has no v2 API. Use %s", host, version, advice.Run("recover-quorum-v3")))
	case isOff:
		return engine.Definite(fmt.Errorf("etcd on %s does not serve the v2 API. To keep v2 keys, set ETCD_ENABLE_V2=true there, and restart etcd. "+
			"If the cluster has no v2 keys, use %s", host, advice.Run("recover-quorum-v3")))
	}
	return a.findOmitted(ctx, l, w.Cluster).Precheck(l, a.LostMembers)
}

func guardForce(host string, a forceArgs, s forceState, _ *world.World) world.Verdict {
	if !s.Looked || s.Alone {
		return world.Verdict{}
	}
	forces := world.Check{ID: "forces", Holds: s.Force.By != "", Text: "the settings of " + a.Unit + " force a new cluster"}
	if !forces.Holds {
		forces.Text = cmp.Or(s.Force.Why, fmt.Sprintf("the settings of %s do not force a new cluster, so etcd would wait for the lost members", a.Unit))
		forces.Help = "write the drop-in with ETCD_FORCE_NEW_CLUSTER=true first; a drop-in in /run is lost at a reboot, after which resume writes it again"
	}
	stopped := world.Check{ID: "stopped", Holds: s.Active == "inactive" || s.Active == "failed", Text: a.Unit + " is stopped"}
	if !stopped.Holds {
		stopped.Text, stopped.Help = a.Unit+" is "+s.Active, "stop it first; the setting takes effect at the next start"
	}
	log := world.Check{ID: "Q13", Holds: s.Data.Index > 0 && s.Data.Damage == "", Text: fmt.Sprintf("%s contains the WAL of member %s up to index %d", a.DataDir, s.Data.MemberID, s.Data.Index)}
	switch {
	case log.Holds:
	case s.Data.Damage != "":
		log.Text, log.Help = s.Data.Damage, "choose another member; a cluster cannot start from a damaged WAL"
	default:
		log.Text = fmt.Sprintf("%s on %s contains no WAL, so etcd would create an empty cluster without an error", a.DataDir, host)
		log.Help = "set data_dir to the directory with the member's data, or choose another member"
	}
	return world.Verdict{Checks: append([]world.Check{forces, stopped, log, s.checkAtRest()}, s.omitted.Checks...)}
}

// checkAtRest is Q12: no other member of the cluster runs or can be started.
func (s forceState) checkAtRest() world.Check {
	q := world.Check{ID: "Q12", Holds: true, Text: "etcd is stopped on every other host of the cluster, and cannot start"}
	found := lists.Map(s.Answering, func(a string) string { return "something listens on the peer port of " + a })
	for _, host := range slices.Sorted(maps.Keys(s.Held)) {
		found = append(found, host+": "+s.Held[host])
	}
	if len(found) > 0 {
		q.Holds = false
		q.Text = strings.Join(found, "; ")
		q.Help = "stop and mask etcd there, or list the host in lost if it is permanently lost. " +
			"Old members that start while the new cluster forms would be a second cluster"
	}
	return q
}

func applyForce(ctx context.Context, h engine.Hands, a forceArgs, s forceState) (forceResults, error) {
	r := forceResults{MemberID: s.Data.MemberID, ClusterID: s.Data.ClusterID, Index: s.Data.Index, InvocationID: s.Invocation}
	if s.Alone {
		return r, nil
	}
	if db, err := h.Host.Stat(ctx, rawformat.DefaultDirs(a.DataDir).Database()); err == nil { // etcd 2 has none
		progress.Allow(h.Look, db.Size)
	}
	defer silence.NoteStart(h.Look)
	h.Say("waiting until %s has formed the new cluster", a.Unit)
	begun := time.Now()
	start := startlimit.Start{Hands: h, Unit: a.Unit, Limit: s.limit}
	if _, err := start.Await(ctx, func() error { return h.Host.Units().Start(ctx, a.Unit, true) }); err != nil {
		return r, errors.Join(err, lastJournalLines(ctx, h.Host, a.Unit, begun))
	}
	u, err := h.Host.Unit(ctx, a.Unit)
	r.InvocationID = u.InvocationID
	return r, err
}

// lastJournalLines is the unit's last journal lines since begun, as an error. It is nil
// if there are none.
func lastJournalLines(ctx context.Context, r conn.Reader, unit string, begun time.Time) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	entries, err := r.Journal(ctx, conn.JournalQuery{Unit: unit, Since: begun.Add(-time.Second), Lines: 3})
	if err != nil || len(entries) == 0 {
		return nil // the start's own error is reported
	}
	lines := lists.Map(entries, func(e conn.JournalEntry) string { return e.Message })
	return fmt.Errorf("its last log lines: %s", strings.Join(lines, "; "))
}

func settleForce(ctx context.Context, l engine.Look, a forceArgs, before forceState) (engine.Settlement, forceResults, error) {
	r := forceResults{MemberID: before.Data.MemberID, ClusterID: before.Data.ClusterID, Index: before.Data.Index}
	var now forceState
	err := engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		f, u := readForceSetting(ctx, l.Host, a.Unit)
		if u.ActiveState == "" {
			return false, errors.New(f.Why)
		}
		now = forceState{Active: u.ActiveState, Invocation: u.InvocationID, Data: before.Data, Force: f}
		if now.Active == "inactive" || now.Active == "failed" {
			return true, nil
		}
		if err := now.readMembers(ctx, l, a); err != nil {
			return false, err
		}
		return now.Alone || len(now.Others) > 0 && (now.Active == "active" || f == (forceSetting{})), nil
	})
	if now.Active == "" {
		return "", r, err
	}
	r.InvocationID = now.Invocation
	switch {
	case now.Alone:
		return engine.Done, r, nil
	case now.Active != "inactive" && now.Active != "failed":
		switch {
		case len(now.Others) > 0 && now.Force == (forceSetting{}):
			return engine.NotDone, r, nil // the host has rebooted and lost the setting
		case len(now.Others) > 0:
			return engine.Conflict, r, nil // it runs, and members were added
		}
		return "", r, fmt.Errorf("%s is %s, but it is not known whether it is the only member: %w", a.Unit, now.Active, err)
	case now.Invocation == before.Invocation:
		return engine.NotDone, r, nil
	}
	return engine.Partial, r, nil // it was started and has stopped
}

// verifyForce waits until the member serves agreed reads as the only one. It fails if the
// IDs of the member and the cluster are not the same as before.
func verifyForce(ctx context.Context, l engine.Look, a forceArgs, r forceResults) error {
	acc, err := v2client.New(l, a.Reach)
	if err != nil {
		return err
	}
	before, err := readUnitData(ctx, l, a.Unit, a.DataDir)
	if err != nil {
		return err
	}
	return engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		u, err := l.Host.Unit(ctx, a.Unit)
		if err != nil {
			return false, err
		}
		if u.ActiveState == "inactive" || u.ActiveState == "failed" {
			return false, fmt.Errorf("%s is %s: %w", a.Unit, u.ActiveState, engine.ErrStop)
		}
		list, err := acc.Searching().ReadList(ctx) // etcd may have created another cluster
		switch {
		case err != nil:
			return false, err
		case list.ClusterID != r.ClusterID || before.MemberID != r.MemberID:
			return false, fmt.Errorf("this is member %s of cluster %s, but before it was member %s of %s, so etcd has created another cluster: %w",
				before.MemberID, list.ClusterID, r.MemberID, r.ClusterID, engine.ErrStop)
		case len(list.Members) != 1 || list.Find(r.MemberID) == nil:
			return false, fmt.Errorf("the cluster has %s, not one: %s", memberlist.Count(len(list.Members), "member"), strings.Join(memberlist.Labels(list.Cluster(l.Cluster).Members), ", "))
		case !list.Linear:
			return false, errors.New("the member does not serve reads yet")
		}
		return true, nil
	})
}

func advanceForce(host, _ string, a forceArgs, r forceResults, w *world.World) {
	c := &w.Cluster
	m := cmp.Or(c.Member(r.MemberID), c.OnHost(host))
	if m == nil {
		m = &world.Member{ID: r.MemberID, Given: host, PeerURLs: c.Inventory[host], Host: host}
	}
	w.Replace(cmp.Or(c.ID, r.ClusterID), []world.Member{*m})
	w.SetUnit(host, a.Unit, "started")
}
