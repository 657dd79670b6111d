package configure

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// hidesMember reports whether the unit starts a program that cannot be followed to etcd, such as snap, and its files
// have no settings of a member. That program may have them.
func hidesMember(c *etcdunit.Configuration) bool {
	start := c.Start()
	return c.Starts() && c.Unclear() == "" && !start.ShowsAll() && !start.HasMember()
}

// refuseHidden returns a state with a Problem if the etcd that runs has its settings from such a program. An edit of
// the unit's files would not reach it, or would conflict with them.
func (a args) refuseHidden(ctx context.Context, l engine.Look, c *etcdunit.Configuration) (state, error) {
	if !hidesMember(c) {
		return state{}, nil
	}
	h, err := etcdunit.ReadHost(ctx, l.Host, a.unit(l.Cluster), nil)
	if err != nil || h.WhyNotEditable() == "" {
		return state{}, err
	}
	return refuseUnfollowed(l, h.WhyNotEditable()), nil
}

func refuseUnfollowed(l engine.Look, why string) state {
	return state{
		Problem: "on " + l.Host.Name() + ", " + why,
		Help:    "do this job with the tool that has installed etcd, or change the unit to start etcd directly or through a shell script",
	}
}
