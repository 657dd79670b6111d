package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// defragmentTimeout is the default timeout. etcd copies the whole database in use, which
// on a busy network disk takes much longer than pausePerGiB.
const defragmentTimeout = 30 * time.Minute

func defragmentType() *engine.Type {
	return engine.Define(engine.Spec[DefragmentArgs, spaceState, DefragmentResults]{
		Name: "etcd_defragment",
		Doc: "Shrinks the database file of one member by releasing its unused space. The member serves no clients meanwhile, up to about 12 s for each GiB in use, " +
			"and much longer on a slow disk. Its connections stay open, so its clients do not move to another member, and may lose leases. " +
			"The plan estimates that pause, and warns if it is long. It needs free disk space of about the size in use. Defragment one member at a time, the leader last.",
		Effect:       engine.Change,
		KeepsMembers: true,
		Where:        engine.Controller,
		Usual:        engine.Usual{Seconds: 0.1, PerGiB: pausePerGiB},
		Retryable:    true,
		Timeout:      defragmentTimeout,
		Surveyed:     true,
		Thorough:     true,
		Adapts:       true,
		Check:        checkDefragment,
		Observe:      connect.Observe(etcdclient.For, observeSpace),
		Plan:         plans.Saying("defragment a member", planDefragment),
		Precheck:     precheckDefragment,
		Guard: func(_ string, a DefragmentArgs, _ spaceState, w *world.World) world.Verdict {
			return w.Cluster.MayDefragment(memberlist.CanonicalID(a.ID), a.AllowDowntime != nil && *a.AllowDowntime)
		},
		Apply:  connect.Apply(etcdclient.For, applyDefragment),
		Settle: settleDefragment,
		Verify: func(ctx context.Context, l engine.Look, a DefragmentArgs, _ DefragmentResults) error {
			_, err := awaitService(ctx, l, a)
			return err
		},
		Advance: func(_, _ string, a DefragmentArgs, _ DefragmentResults, w *world.World) {
			if m := w.Cluster.Member(memberlist.CanonicalID(a.ID)); m != nil {
				m.Size = m.InUse
			}
		},
	})
}

// DefragmentArgs is the arguments of etcd_defragment.
type DefragmentArgs struct {
	ID            string  `play:"id,required,member" doc:"The member's ID, hex."`
	MinFree       *string `play:"min_free" default:"0" doc:"Defragment only if at least this much of the file is not in use, such as \"100MiB\"."`
	AllowDowntime *bool   `play:"allow_downtime" default:"false" doc:"Defragment even if the other voters do not form a quorum without this member. A cluster of one member is unavailable meanwhile."`
	etcdclient.Reach
}

// minFree is min_free in bytes.
func (a DefragmentArgs) minFree() (int64, error) { return size.Parse(plans.ValueOr(a.MinFree, "0")) }

// DefragmentResults is the results of etcd_defragment.
type DefragmentResults struct {
	Changed bool   `play:"changed" doc:"Whether the member was defragmented."`
	Before  int64  `play:"before" doc:"Size of its database before, in bytes."`
	After   int64  `play:"after" doc:"Size of its database now, in bytes."`
	Freed   int64  `play:"freed" doc:"How much smaller it is now, in bytes."`
	Took    string `play:"took" doc:"How long the member did not serve, such as \"3.402s\". Empty if the answer to the request was lost."`
	Stall   string `play:"stall" doc:"The longest time that a write to another member had to wait meanwhile, such as \"12ms\"; the same as took if there is no other voter. The member's own clients wait as long as took. Empty if the answer to the request was lost."`
}

// spaceState is the space of a member's database.
type spaceState struct {
	Size  int64 `json:"size"` // in bytes; zero if the member did not answer
	InUse int64 `json:"in_use"`
}

func (s spaceState) free() int64 { return max(s.Size-s.InUse, 0) }

// unchanged is the results if nothing is done.
func (s spaceState) unchanged() DefragmentResults {
	return DefragmentResults{Before: s.Size, After: s.Size, Took: formatElapsed(0), Stall: formatElapsed(0)}
}

// shrunkTo is the results of a defragmentation.
func (s spaceState) shrunkTo(now spaceState) DefragmentResults {
	return DefragmentResults{Changed: true, Before: s.Size, After: now.Size, Freed: max(s.Size-now.Size, 0)}
}

func checkDefragment(a DefragmentArgs) error {
	if _, err := memberlist.ParseID(a.ID); err != nil {
		return err
	}
	if _, err := a.minFree(); err != nil {
		return &engine.ArgError{Arg: "min_free", Text: err.Error() + "."}
	}
	return a.CheckAPI()
}

func observeSpace(ctx context.Context, acc *etcdclient.Cluster, a DefragmentArgs) (spaceState, error) {
	c := acc.Survey(ctx)
	if m := c.Member(memberlist.CanonicalID(a.ID)); m != nil {
		return spaceState{m.Size, m.InUse}, nil
	}
	return spaceState{}, nil // the guard reports the problem
}

// isSpared reports whether too little of the file is unused for a defragmentation.
func (a DefragmentArgs) isSpared(s spaceState) bool {
	least, err := a.minFree()
	return err == nil && s.Size > 0 && s.free() < least
}

func planDefragment(p engine.Planning, a DefragmentArgs, s spaceState) (engine.Planned, DefragmentResults) {
	c := &p.World.Cluster
	m := c.Member(memberlist.CanonicalID(a.ID))
	least, err := a.minFree()
	planned := engine.Planned{Needed: true, Unknown: []string{"before", "after", "freed", "took", "stall"}}
	if p.Unknown["id"] || p.Unknown["min_free"] || m == nil || err != nil {
		planned.Summary = "the member is defragmented if enough of its database is unused"
		planned.Unknown = append(planned.Unknown, "changed")
		return planned, DefragmentResults{}
	}
	if !p.Observed {
		s = spaceState{m.Size, m.InUse}
	}
	label, known := c.UniqueLabel(*m), s.Size > 0 && !c.Compacted
	unused := fmt.Sprintf("%s of %s are unused", size.Format(s.free()), size.Format(s.Size))
	planned.Action = engine.Action{Do: "defragment", Whom: label}
	if m.Learner {
		planned.Details = []engine.Detail{{Name: label, Value: "is a learner, and etcd up to 3.7 refuses to defragment a learner"}}
	}
	pause := describePause(s.InUse, c.Compacted)
	switch {
	case !known && least > 0:
		planned.Summary = fmt.Sprintf("%s is defragmented if at least %s of its database are unused; %s", label, *a.MinFree, pause)
		planned.Unknown = append(planned.Unknown, "changed")
		return planned, DefragmentResults{}
	case !known:
		planned.Summary = label + " is defragmented; " + pause
	case a.isSpared(s):
		return engine.Planned{Summary: fmt.Sprintf("%s: %s, less than %s", label, unused, *a.MinFree)}, s.unchanged()
	default:
		planned.Summary = fmt.Sprintf("%s is defragmented: %s; %s", label, unused, pause)
	}
	return planned, DefragmentResults{Changed: true}
}

func applyDefragment(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a DefragmentArgs, s spaceState) (DefragmentResults, error) {
	if a.isSpared(s) {
		return s.unchanged(), nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	id := memberlist.CanonicalID(a.ID)
	c := acc.Survey(ctx)
	m := c.Member(id)
	if m == nil {
		return DefragmentResults{}, engine.Definite(fmt.Errorf("member %s is not in the list", id))
	}
	endpoint := acc.EndpointOf(ctx, *m)
	if endpoint == "" && m.Learner && len(m.ClientURLs) > 0 {
		endpoint = m.ClientURLs[0] // a learner gives no member list
	}
	if endpoint == "" {
		return DefragmentResults{}, engine.Definite(fmt.Errorf("%s does not answer", m.Label()))
	}
	if err := checkDisk(ctx, h.Look, *m); err != nil {
		return DefragmentResults{}, engine.Definite(err)
	}
	if err := h.GuardAgain(ctx); err != nil {
		return DefragmentResults{}, engine.Definite(err)
	}
	progress.Allow(h.Look, 2*m.InUse) // it is read and written
	watch := watchWrites(ctx, acc, otherVoters(c, id))
	begun := time.Now()
	if err := sendDefragment(ctx, acc, endpoint, *m); err != nil {
		return DefragmentResults{}, explainDefragment(err, *m)
	}
	took := time.Since(begun)
	stall := took
	if watch.watches() {
		stall = watch.stop()
	}
	now, err := awaitService(ctx, h.Look, a)
	if err != nil {
		return DefragmentResults{}, err
	}
	r := spaceState{m.Size, m.InUse}.shrunkTo(now)
	r.Took, r.Stall = formatElapsed(took), formatElapsed(stall)
	return r, nil
}

// sendDefragment asks the member at the endpoint to defragment its database, and waits for
// the answer as long as ctx allows: etcd has no limit for this request.
func sendDefragment(ctx context.Context, a *etcdclient.Cluster, endpoint string, m world.Member) error {
	c, err := a.OpenClient(ctx, endpoint)
	if err != nil {
		return &etcdclient.DialError{Err: err}
	}
	defer c.Release()
	answer := make(chan error, 1)
	begun := time.Now()
	go func() {
		_, err := c.Maintain().Defragment(c.RequestCtx, endpoint)
		answer <- a.ExplainPermission(c.ExplainError(err))
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case err := <-answer:
			return err
		case <-tick.C:
			a.Look.Say("%s is copying the used part of its database (%s), for %s so far", m.Label(), size.Format(m.InUse), time.Since(begun).Round(time.Second))
		}
	}
}

// explainDefragment is the error of a request that failed, definite if it had no effect.
func explainDefragment(err error, m world.Member) error {
	text := rpctypes.ErrorDesc(err)
	switch o := etcdclient.ClassifyError(err); {
	case strings.Contains(text, "rpc not supported for learner"):
		return engine.Definite(fmt.Errorf("etcd %s cannot defragment %s, because it is a learner; promote it first", m.Version, m.Label()))
	case o == etcdclient.OutcomeRefused:
		return engine.Definite(errors.New(text))
	case o == etcdclient.OutcomeNotSent:
		return engine.Definite(fmt.Errorf("the request could not be sent to %s: %w", m.Label(), err))
	case etcdclient.IsConnectionLost(err):
		return fmt.Errorf("the connection to %s broke during the defragmentation (%s). "+
			"etcd may have crashed: check its log, and whether the host has run out of memory or disk space", m.Label(), text)
	}
	return fmt.Errorf("the answer of %s to the defragmentation was lost: %w", m.Label(), err)
}

// settleDefragment waits until the member serves again, because it completes a
// defragmentation even if the connection is lost. The size of the file then tells whether
// there was one.
func settleDefragment(ctx context.Context, l engine.Look, a DefragmentArgs, s spaceState) (engine.Settlement, DefragmentResults, error) {
	now, err := awaitService(ctx, l, a)
	return plans.Settlement(now.Size < s.Size, false), s.shrunkTo(now), err
}

// downPatience is how long a member may refuse connections before nobody waits for it any
// longer. systemd restarts one that has failed within seconds.
const downPatience = time.Minute

// awaitService waits until the member serves, and returns the space of its database. One that
// gives no answer may still copy it; one that refuses connections does not run.
func awaitService(ctx context.Context, l engine.Look, a DefragmentArgs) (now spaceState, err error) {
	acc, err := etcdclient.New(l, a.Reach)
	if err != nil {
		return now, err
	}
	id := memberlist.CanonicalID(a.ID)
	alive := time.Now()
	err = engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		c := acc.Survey(ctx)
		m := c.Member(id)
		switch {
		case !c.Known:
			return false, etcdclient.UnheardError(c)
		case m == nil:
			return false, etcdclient.StopPolling("member %s is not in the list", id)
		case m.Health != world.Healthy:
			if m.Silent || m.Version != "" {
				alive = time.Now()
			}
			if time.Since(alive) > downPatience {
				return false, etcdclient.StopPolling("%s is down: %s; check the etcd log on that host, and whether its disk is full", m.Label(), m.Why)
			}
			l.Say("waiting until %s serves again: %s", m.Label(), m.Why)
			return false, fmt.Errorf("%s does not serve: %s", m.Label(), m.Why)
		}
		now = spaceState{m.Size, m.InUse}
		return true, nil
	})
	return now, err
}
