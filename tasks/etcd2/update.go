package etcd2

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd/memberlist"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

func memberUpdateType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[updateArgs, listing, updateResults]{
		Name: "etcd2_member_update",
		Doc: "Changes the peer URLs of a member in the member list, over API 2. The URLs at which it listens do not change. After a forced new " +
			"cluster, the member may be listed with http://localhost:2380, where joining members cannot reach it.",
		Effect:   engine.Change,
		Where:    engine.Controller,
		Usual:    engine.Usual{Seconds: 0.08},
		Timeout:  changeTimeout,
		Surveyed: true,
		Check: func(a updateArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return cmp.Or(err, memberlist.CheckPeerURLs(a.PeerURLs), a.check())
		},
		Observe: func(ctx context.Context, l engine.Look, a updateArgs) (listing, error) {
			return observeList(ctx, l, a.Reach)
		},
		Plan: planUpdate,
		Guard: func(_ string, a updateArgs, _ listing, w *world.World) world.Verdict {
			return w.Cluster.MayUpdate(memberlist.CanonicalID(a.ID), a.PeerURLs)
		},
		Apply: func(ctx context.Context, h engine.Hands, a updateArgs, s listing) (updateResults, error) {
			acc, err := newAccess(h.Look, a.Reach)
			if err != nil {
				return updateResults{}, engine.Definite(err)
			}
			if s.hasPeerURLs(a) && s.Linear {
				return a.results(s, false), nil
			}
			put := changeRequest{http.MethodPut, "/v2/members/" + memberlist.CanonicalID(a.ID), urlsBody{a.PeerURLs}}
			_, err = acc.sendUntilTaken(ctx, s, put, settle, func(now listing) bool { return now.hasPeerURLs(a) })
			return a.results(s, true), err
		},
		Longer: etcdunit.Longer,
		Settle: func(ctx context.Context, l engine.Look, a updateArgs, s listing) (engine.Settlement, updateResults, error) {
			acc, err := newAccess(l, a.Reach)
			if err != nil {
				return "", updateResults{}, err
			}
			there, last, err := acc.watchList(ctx, s, settle, func(now listing) bool { return now.hasPeerURLs(a) })
			was, is := s.Find(memberlist.CanonicalID(a.ID)), last.Find(memberlist.CanonicalID(a.ID))
			switch {
			case err != nil:
				return "", updateResults{}, err
			case there:
				return engine.Done, a.results(s, true), nil
			case was == nil || is == nil || !slices.Equal(was.PeerURLs, is.PeerURLs):
				return engine.Conflict, updateResults{}, nil
			}
			return engine.NotDone, updateResults{}, nil
		},
		Verify: func(ctx context.Context, l engine.Look, a updateArgs, _ updateResults) error {
			acc, err := newAccess(l, a.Reach)
			if err != nil {
				return err
			}
			return engine.Poll(ctx, maxPollInterval, func(ctx context.Context) (bool, error) {
				list, err := acc.readList(ctx)
				if err == nil && !list.hasPeerURLs(a) {
					err = fmt.Errorf("member %s does not have the peer URLs %s", memberlist.CanonicalID(a.ID), strings.Join(a.PeerURLs, ", "))
				}
				return err == nil && list.Linear, err
			})
		},
		Advance: func(_, _ string, a updateArgs, _ updateResults, w *world.World) {
			if m := w.Cluster.Find(memberlist.CanonicalID(a.ID)); m != nil {
				m.PeerURLs = slices.Sorted(slices.Values(a.PeerURLs))
				m.Host = w.Cluster.HostOf(m.PeerURLs)
			}
		},
	})
}

// updateArgs is the arguments of etcd2_member_update.
type updateArgs struct {
	ID       string   `play:"id,required,member" doc:"The member's ID, hex."`
	PeerURLs []string `play:"peer_urls,required,url" doc:"The new peer URLs of the member in the member list."`
	Reach
}

// updateResults is the results of etcd2_member_update.
type updateResults struct {
	ID      string   `play:"id" doc:"As given, hex without leading zeros."`
	Changed bool     `play:"changed" doc:"Whether the list had to be changed."`
	Before  []string `play:"before" doc:"The previous peer URLs."`
}

func planUpdate(p engine.Planning, a updateArgs, s listing) (engine.Planned, updateResults) {
	c := p.World.Cluster
	if p.Observed && s.Linear {
		c = s.Cluster(p.Cluster)
	}
	r := updateResults{ID: memberlist.CanonicalID(a.ID), Changed: true}
	if p.Unknown["id"] || p.Unknown["peer_urls"] || !c.Known || c.Member(r.ID) == nil {
		planned := engine.Planned{Needed: true, Summary: "peer URLs -> " + strings.Join(a.PeerURLs, ", "), Unknown: []string{"changed", "before"}}
		if p.Unknown["peer_urls"] {
			planned.Summary = "changes the peer URLs of a member"
		}
		if p.Unknown["id"] {
			planned.Unknown = append(planned.Unknown, "id")
		}
		return planned, r
	}
	m := c.Member(r.ID)
	r.Before = m.PeerURLs
	want := slices.Sorted(slices.Values(a.PeerURLs))
	if slices.Equal(m.PeerURLs, want) {
		r.Changed = false
		return engine.Planned{Summary: fmt.Sprintf("%s already has the peer URLs %s", m.Label(), strings.Join(want, ", "))}, r
	}
	return engine.Planned{Needed: true, Summary: fmt.Sprintf("%s: peer URLs %s -> %s", m.Label(), strings.Join(m.PeerURLs, ", "), strings.Join(want, ", "))}, r
}

// hasPeerURLs reports whether the member has exactly the peer URLs of the arguments.
func (l listing) hasPeerURLs(a updateArgs) bool {
	m := l.Find(memberlist.CanonicalID(a.ID))
	return m != nil && slices.Equal(m.PeerURLs, slices.Sorted(slices.Values(a.PeerURLs)))
}

func (a updateArgs) results(before listing, changed bool) updateResults {
	r := updateResults{ID: memberlist.CanonicalID(a.ID), Changed: changed}
	if m := before.Find(r.ID); m != nil {
		r.Before = m.PeerURLs
	}
	return r
}
