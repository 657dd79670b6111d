package etcdclient

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// beginRound returns a copy of a whose reads belong to one round. The caller ends that round.
func (a *Cluster) beginRound() *Cluster {
	pending := a.Searching()
	pending.pool = &clientPool{}
	pending.round = nil
	once := *a
	once.round = silence.Begin(a.Look, silence.Client{Via: a.via, Timeout: a.ReadTimeout, IsTimeout: isTimeout, Ping: pending.ping})
	return &once
}

// ping asks for the member's own copy of the member list. A request for the status would crash a removed member.
func (a *Cluster) ping(ctx context.Context, endpoint string) error {
	return a.ReadFrom(ctx, endpoint, func(c *Client) error {
		_, err := c.MemberList(c.RequestCtx, clientv3.WithSerializable())
		return err
	})
}
