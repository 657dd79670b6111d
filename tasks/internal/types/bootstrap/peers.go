package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
)

func peersType() *engine.Type {
	return engine.Define(engine.Spec[PeersArgs, PeersResults, PeersResults]{
		Name: "etcd_peers",
		Doc: "Reports what answers at peer URLs, and the cluster of each member there. No answer is a result too, " +
			"also from an unreachable host. If a host refuses the SSH login, the task fails, because a member may run there.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Volatile: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observePeers,
		Report:  func(_ PeersArgs, s PeersResults) PeersResults { return s },
		Plan: func(p engine.Planning, a PeersArgs, s PeersResults) (engine.Planned, PeersResults) {
			switch {
			case !p.Observed:
				return engine.Planned{Summary: "what answers at the peer URLs"}, PeersResults{}
			case len(a.URLs) == 0:
				return engine.Planned{Summary: "no other host to check"}, s
			case len(s.Answering) == 0:
				return engine.Planned{Summary: fmt.Sprintf("no answer at %d peer URLs", len(a.URLs))}, s
			}
			return engine.Planned{Summary: strings.Join(s.Answering, ", ")}, s
		},
	})
}

// PeersArgs is the arguments of etcd_peers.
type PeersArgs struct {
	URLs []string `play:"urls,required,url" doc:"Peer URLs. Their hosts may be unreachable."`
}

// PeersResults is the results of etcd_peers.
type PeersResults struct {
	Answering []string `play:"answering" doc:"The URLs at which something accepts connections, each with what is known about it."`
	Clusters  []string `play:"clusters" doc:"The IDs of the clusters whose members answer there, hex."`
}

func observePeers(ctx context.Context, l engine.Look, a PeersArgs) (PeersResults, error) {
	s := PeersResults{}
	route.Admit(l, a.URLs...)
	words, ids, errs := make([]string, len(a.URLs)), make([]string, len(a.URLs)), make([]error, len(a.URLs))
	var wg sync.WaitGroup
	for i, u := range a.URLs {
		wg.Go(func() {
			var err error
			if words[i], ids[i], err = dialer(l.Dial).describeListener(ctx, u); errors.Is(err, conn.ErrRefused) || route.IsHidden(err) {
				errs[i] = fmt.Errorf("cannot check whether a member runs at %s: %w", u, err)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return s, err
	}
	for i, u := range a.URLs {
		if words[i] != "" {
			s.Answering = append(s.Answering, u+" "+words[i])
		}
	}
	s.Clusters = lists.AppendNew(nil, lists.Without(ids, "")...)
	return s, ctx.Err()
}
