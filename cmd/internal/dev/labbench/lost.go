package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// The part lostPart replaces the failed member on the host spare, which no other part needs.
const (
	lostPart = "replace-lost"
	spare    = 4
)

// measureLost compares a machine that refuses connections to etcd with one that drops all packets.
func (c *cluster) measureLost(ctx context.Context, s setup) ([]job, error) {
	refusing := turns{
		Title: "refuses connections", Line: near,
		Args:   s.args("run", "replace-member", "--yes", "--var", "failed="+hostName(failed), "--var", "replacement="+hostName(spare)),
		Rounds: s.rounds(5),
		Before: c.formAndWreck,
		Watch:  func(ctx context.Context, r *round) { c.watchSuccessor(ctx, r, spare) },
		After: func(ctx context.Context, r *round) (err error) {
			if !isHealthy(ctx, spare) {
				return errors.New("the member on the spare does not serve")
			}
			r.Waited, err = c.waited(spare, r.Seconds)
			return errors.Join(err, c.clearSpare())
		},
	}
	silent := refusing
	silent.Title = "drops all packets"
	silent.Fault = c.dropPackets
	jobs, err := c.runAll(ctx, s, refusing, silent)
	return jobs, errors.Join(err, c.clearSpare())
}

func (c *cluster) formAndWreck(ctx context.Context) error {
	if err := errors.Join(c.clearSpare(), c.form(ctx)); err != nil {
		return err
	}
	// etcd refuses changes until its peers have been connected for so long.
	if err := rest(ctx, 5*time.Second); err != nil {
		return err
	}
	return c.wreck(ctx)
}

func (c *cluster) clearSpare() error {
	return c.on(spare, "systemctl kill -s KILL etcd-member; systemctl disable --now etcd-member"+forget+forgetUnit+freshData+"systemctl daemon-reload", "")
}

// dropPackets has the lab's switch drop all IP packets from and to the failed host.
func (c *cluster) dropPackets(ctx context.Context) (undo func() error, err error) {
	rules := fmt.Sprintf(`add table bridge lost
add chain bridge lost sent { type filter hook prerouting priority 0; }
add chain bridge lost received { type filter hook postrouting priority 0; }
add rule bridge lost sent ip saddr %[1]s drop
add rule bridge lost received ip daddr %[1]s drop`, hostAddress(failed))
	undo = func() error { return lab(context.WithoutCancel(ctx), "exec", c.lab, "nft", "delete table bridge lost") }
	return undo, lab(ctx, "exec", c.lab, "nft", rules)
}

func writeLost(b *strings.Builder, jobs []job) {
	if len(jobs) == 0 {
		return
	}
	b.WriteString(`
## Replacing a lost machine

The new member runs on a fourth host. etcdplay waits three seconds for a silent member in the plan, and again before the removal.

| link | the failed machine | stalled | rounds | time | time at risk | longest time at risk |
|---|---|---|--:|--:|--:|--:|
`)
	for _, j := range jobs {
		writeStalls(b, j.Line, j.Title, j.Etcdplay)
	}
}
