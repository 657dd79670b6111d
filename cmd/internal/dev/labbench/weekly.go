package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// measureWeekly has the members of a healthy cluster restarted, and the cluster checked.
func (c *cluster) measureWeekly(ctx context.Context, s setup) ([]job, error) {
	if err := c.form(ctx); err != nil {
		return nil, err
	}
	var began map[int]string
	restart := turns{
		Title: "rolling restart", Script: "restart.sh", Args: s.args("run", "rolling-restart", "--yes"),
		Before: func(ctx context.Context) (err error) {
			began, err = c.invocations()
			return errors.Join(err, c.calm(ctx))
		},
		After: func(context.Context, *round) error {
			now, err := c.invocations()
			for n, id := range now {
				if id == began[n] {
					return fmt.Errorf("etcd on host %d was not restarted", n)
				}
			}
			return err
		},
	}
	check := turns{Title: "check", Script: "check.sh", Args: s.args("check"), Before: c.calm}
	rounds := s.rounds(3)
	return c.runAll(ctx, s, restart.over(near, rounds), restart.over(far, rounds), check.over(near, rounds), check.over(far, rounds))
}

// calm brings about the state before each round: the member on the first host leads, and
// nothing is left of the round before.
func (c *cluster) calm(ctx context.Context) error {
	return errors.Join(c.allServeAgain(ctx), c.firstLeads(ctx), c.onAll("true"+forget+"sync", ""), rest(ctx, 200*time.Millisecond))
}

// invocations are the IDs that systemd gave etcd's last start on each host.
func (c *cluster) invocations() (map[int]string, error) {
	return c.outputs("systemctl show etcd-member -P InvocationID", "")
}
