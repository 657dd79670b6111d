package world

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// To serve, to be healthy and to have an alarm are three different things. A member
// that serves counts for the quorum whatever else is wrong: this is what Health says
// and what the rules count. An alarm concerns the whole cluster: every member refuses
// writes as long as there is one. A healthy member serves, has lost no writes, has raised
// no alarm, and keeps up with the leader.

// Alarm makes every member of the cluster refuse writes until it is disarmed. It
// remains when the member that raised it is removed, and is part of snapshots.
type Alarm struct {
	Member string // ID of the member that raised it, perhaps one that is gone; "" if none did
	Kind   string // NOSPACE or CORRUPT
}

// Kinds of alarms.
const (
	NoSpace = "NOSPACE"
	Corrupt = "CORRUPT"
)

// AlarmsOf returns the kinds of alarms that the member with this ID has raised.
func (c *Cluster) AlarmsOf(id string) []string {
	var kinds []string
	for _, a := range c.Alarms {
		if id != "" && a.Member == id {
			kinds = append(kinds, a.Kind)
		}
	}
	return kinds
}

// WhyUnhealthy says in one line why a member is not healthy; "" if it is healthy.
func (c *Cluster) WhyUnhealthy(m Member) string {
	alarms := c.AlarmsOf(m.ID)
	switch {
	case m.Health != Healthy:
		return cmp.Or(m.Why, "is not known to serve")
	case m.Lacks > 0:
		return m.DescribeLoss()
	case len(alarms) > 0:
		return "has the alarm " + strings.Join(alarms, ", ")
	case m.Lag > MaxLag:
		return fmt.Sprintf("is %d entries behind the leader", m.Lag)
	}
	return ""
}

// UniqueLabel is the member's label, with its ID where another member has the same
// label.
func (c *Cluster) UniqueLabel(m Member) string {
	if slices.ContainsFunc(c.Members, func(other Member) bool { return other.ID != m.ID && other.Label() == m.Label() }) {
		return m.Label() + " (" + m.ID + ")"
	}
	return m.Label()
}

// RaisedBy names the member that raised the alarm.
func (c *Cluster) RaisedBy(a Alarm) string {
	switch m := c.Member(a.Member); {
	case a.Member == "":
		return "no member"
	case m == nil:
		return a.Member + " (no longer a member)"
	default:
		return c.UniqueLabel(*m)
	}
}

// DescribeAlarm is the alarm as results have it: "name: NOSPACE".
func (c *Cluster) DescribeAlarm(a Alarm) string { return c.RaisedBy(a) + ": " + a.Kind }

// Advice says of one kind of alarm which members raised it, and which commands cure
// it.
type Advice struct {
	Kind, What, Cure string
}

// AlarmAdvice returns the advice on each kind of alarm that the cluster has. latest
// is the revision of the key space, 0 if it is not known.
func (c *Cluster) AlarmAdvice(latest int64) []Advice {
	by := map[string][]string{}
	for _, a := range c.Alarms {
		raised := by[a.Kind]
		if a.Member != "" {
			raised = append(raised, c.RaisedBy(a))
		}
		by[a.Kind] = raised
	}
	revision := "REVISION"
	if latest > 0 {
		revision = strconv.FormatInt(latest, 10)
	}
	var all []Advice
	for _, kind := range slices.Sorted(maps.Keys(by)) {
		a := Advice{Kind: kind, What: "makes etcd refuse writes"}
		slices.Sort(by[kind])
		if len(by[kind]) > 0 {
			a.What = "on " + strings.Join(by[kind], ", ") + " " + a.What
		}
		switch kind {
		case NoSpace:
			a.What += ": the database is full"
			a.Cure = "free up space, then disarm the alarm: "
			if len(c.Inventory) > 0 {
				a.Cure = "free up space and disarm the alarm: " + advice.Run("free-space") + ", or by hand: "
			}
			a.Cure += c.Etcdctl("compact "+revision) + ", " + c.Etcdctl("defrag --cluster") + ", " + c.Etcdctl("alarm disarm")
		case Corrupt:
			a.What += ": members were found with different data"
			if len(c.Lacking()) > 0 {
				a.Cure = "replace the members that have lost writes, then disarm the alarm: " + c.Etcdctl("alarm disarm")
				break
			}
			a.Cure = "replace the member whose HashKV differs, if one still does (" + c.Etcdctl("endpoint hashkv --cluster") + "; " +
				advice.Run("replace-member", "failed=HOST", "even_if_healthy=true") + "), then disarm the alarm: " + c.Etcdctl("alarm disarm")
		default:
			a.Cure = "find out what raised the alarm (" + c.Etcdctl("alarm list") + "), fix the cause, then disarm the alarm: " + c.Etcdctl("alarm disarm")
		}
		all = append(all, a)
	}
	return all
}

// Etcdctl returns a command of etcdctl as the user has to type it, in backquotes: with
// the endpoint of a member that serves, and with what the cluster wants of its clients.
func (c *Cluster) Etcdctl(command string) string {
	words := []string{"etcdctl"}
	if slices.ContainsFunc(c.Members, func(m Member) bool { return m.Version != "" && !releases.IsAtLeast(m.Version, "3.4") }) {
		words = []string{"ETCDCTL_API=3", "etcdctl"} // its default was API 2
	}
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Health == Healthy && len(m.ClientURLs) > 0 }); i >= 0 {
		words = append(words, "--endpoints="+c.Members[i].ClientURLs[0])
	}
	if c.ClientOptions != "" {
		words = append(words, c.ClientOptions)
	}
	return "`" + strings.Join(append(words, command), " ") + "`"
}
