package memberlist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
)

// Update is a change of a member's peer URLs.
type Update struct {
	ID       string // in the form of HexID
	PeerURLs []string
}

// UpdateResults is the results of a task that makes an Update.
type UpdateResults struct {
	ID      string   `play:"id" doc:"As given, hex without leading zeros."`
	Changed bool     `play:"changed" doc:"Whether the list had to be changed."`
	Before  []string `play:"before" doc:"The previous peer URLs."`
}

// PlanUpdate predicts an update.
func (l List[M]) PlanUpdate(p engine.Planning, u Update) (engine.Planned, UpdateResults) {
	c := p.World.Cluster
	if p.Observed && l.Linear {
		c = l.Cluster(p.Cluster)
	}
	r := UpdateResults{ID: u.ID, Changed: true}
	if p.Unknown["id"] || p.Unknown["peer_urls"] || !c.Known || c.Member(r.ID) == nil {
		planned := engine.Planned{Needed: true, Summary: "peer URLs -> " + strings.Join(u.PeerURLs, ", "), Unknown: []string{"changed", "before"}}
		planned.Also = "change the peer URLs of a member"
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
	want := slices.Sorted(slices.Values(u.PeerURLs))
	if slices.Equal(m.PeerURLs, want) {
		r.Changed = false
		return engine.Planned{Summary: fmt.Sprintf("%s already has the peer URLs %s", m.Label(), strings.Join(want, ", "))}, r
	}
	return engine.Planned{
		Needed: true, Summary: fmt.Sprintf("%s: peer URLs %s -> %s", m.Label(), strings.Join(m.PeerURLs, ", "), strings.Join(want, ", ")),
		Action: engine.Action{Do: "change the peer URLs of", Whom: m.Label()},
	}, r
}

// Has reports whether the member has exactly the peer URLs of the update.
func (l List[M]) Has(u Update) bool {
	m := l.Find(u.ID)
	return m != nil && slices.Equal(m.PeerURLs, slices.Sorted(slices.Values(u.PeerURLs)))
}

// Require returns an error unless the list has the update.
func (l List[M]) Require(u Update) error {
	if l.Has(u) {
		return nil
	}
	return fmt.Errorf("member %s does not have the peer URLs %s", u.ID, strings.Join(u.PeerURLs, ", "))
}

// Updated returns the results of an update that began with this list.
func (l List[M]) Updated(u Update, changed bool) UpdateResults {
	r := UpdateResults{ID: u.ID, Changed: changed}
	if m := l.Find(u.ID); m != nil {
		r.Before = m.PeerURLs
	}
	return r
}

// SettleUpdate says what has become of an update that began with this list, once it can no longer arrive.
func (l List[M]) SettleUpdate(u Update, last List[M]) engine.Settlement {
	switch was, is := l.Find(u.ID), last.Find(u.ID); {
	case last.Has(u):
		return engine.Done
	case was == nil || is == nil || !slices.Equal(was.PeerURLs, is.PeerURLs):
		return engine.Conflict
	}
	return engine.NotDone
}
