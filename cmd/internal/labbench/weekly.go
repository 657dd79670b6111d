package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// weekly is what was measured of the jobs for a healthy cluster.
type weekly struct{ Restart, Check []contender }

// measureWeekly has the members restarted, and the cluster checked, by turns.
func (c *cluster) measureWeekly(ctx context.Context, s setup) (weekly, error) {
	hosts := []string{filepath.Join(s.Lab, "id"), filepath.Join(s.Lab, "known_hosts"), hostAddress(1), hostAddress(2), hostAddress(3)}
	w := weekly{
		Restart: s.chosen([]contender{
			s.etcdplay("etcdplay", "etcdplay run rolling-restart", "inventory.hcl", "run", "rolling-restart", "--yes"),
			s.byHand("bash by hand, etcdctl", "restart.sh", append([]string{"etcd-member.service"}, hosts...)...),
		}),
		Check: s.chosen([]contender{
			s.etcdplay("etcdplay", "etcdplay check --hash", "inventory.hcl", "check", "--hash"),
			s.byHand("bash by hand, etcdctl", "check.sh", hosts...),
		}),
	}
	var began map[int]string
	all := turns{
		Rounds: s.rounds(9), Log: filepath.Join(s.Lab, "log"),
		Before: func(ctx context.Context) (err error) {
			if err = c.calm(ctx, s); err != nil {
				return err
			}
			began, err = c.invocations()
			return err
		},
		After: func(context.Context) error {
			now, err := c.invocations()
			if err != nil {
				return err
			}
			for n, id := range now {
				if id == began[n] {
					return fmt.Errorf("etcd on host %d was not restarted", n)
				}
			}
			return nil
		},
	}
	if err := c.form(ctx); err != nil {
		return w, err
	}
	if err := all.run(ctx, w.Restart); err != nil {
		return w, fmt.Errorf("restart: %w", err)
	}
	all.After = func(context.Context) error { return nil }
	if err := all.run(ctx, w.Check); err != nil {
		return w, fmt.Errorf("check: %w", err)
	}
	return w, nil
}

// calm brings about the state before each round: the member on the first host leads, and
// nothing is left of the contender before.
func (c *cluster) calm(ctx context.Context, s setup) error {
	err := c.firstLeads(ctx)
	for n := 1; n <= 3; n++ {
		err = errors.Join(err, c.on(n, "true"+forget+"sync", ""))
	}
	return errors.Join(err, rest(ctx, time.Second), c.isSame(ctx), s.fresh())
}

// invocations are the IDs that systemd gave etcd's last start on each host.
func (c *cluster) invocations() (map[int]string, error) {
	return c.outputs("systemctl show etcd-member -P InvocationID", "")
}

func (d *document) weekly(b *strings.Builder) {
	b.WriteString(`A healthy cluster on the three hosts of the lab. The restart takes one member at a
time and the leader last, and waits until all are healthy again each time. The check
shows members, versions, health, alarms, whether all have the same data, and each
host's free space and certificates. By hand, the scripts do the same, but they do not
check before a restart that each member can start again. etcd itself waits 0, 0.5 or 1 s
for the connections of its peers when it stops, so rounds differ by seconds.

`)
	b.WriteString("| | median | fastest | slowest | processor time here | rounds |\n|---|--:|--:|--:|--:|--:|\n")
	w := d.Lab.Weekly
	for _, c := range slices.Concat(w.Restart, w.Check) {
		fmt.Fprintf(b, "| %s | %.2f s | %.2f s | %.2f s | %.2f s | %d |\n", c.Title, c.median(), c.fastest(), c.slowest(), median(c.CPU), len(c.Seconds))
	}
	exceptions(b, slices.Concat(w.Restart, w.Check))
}
