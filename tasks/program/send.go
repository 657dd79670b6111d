package program

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/plans"
)

// Send copies the programs of a version to a host, and installs nothing.
func Send() *engine.Type {
	return engine.Define(engine.Spec[args, state, sendResults]{
		Name: "etcd_program_send",
		Doc: "Sends what etcd_program with the same arguments would send, under file names that no unit starts, such as /usr/bin/etcd-3.6.16.new. " +
			"So all hosts can get it at once, before the first restart. Packages, images, and binaries behind a link with their version " +
			"in it are left to etcd_program, and so is every refusal.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Adapts: true, KeepsMembers: true, Timeout: 20 * time.Minute, Check: check,
		Usual: engine.Usual{Seconds: 1, Unsure: true}, Purpose: engine.ReplacesProgram, ReachOf: reachOf, Footprint: footprint,
		Observe: observeSend, Plan: planSend, Apply: applySend, Settle: settleSend, Verify: verifySend,
	})
}

type sendResults struct {
	Changed bool `play:"changed" doc:"Whether anything had to be sent."`
}

// observeSend returns a state with only those items that are to be sent.
func observeSend(ctx context.Context, l engine.Look, a args) (state, error) {
	s, err := observe(ctx, l, a)
	isPossible := s.Problem == "" && s.How == binary
	s.Items = lists.Filter(s.Items, func(i item) bool { return isPossible && i.SHA256 != "" && i.Link == "" && !i.There })
	return s, err
}

// findSent marks the items that the host has already under their new name.
func (s state) findSent(ctx context.Context, l engine.Look, spots map[string]spot) error {
	for n, i := range s.Items {
		if i.SHA256 == "" || i.Link != "" || !spots[i.File].exists {
			continue
		}
		sum, err := sumOnHost(ctx, l, i.File)
		if err != nil {
			return err
		}
		s.Items[n].There = sum == i.SHA256
	}
	return nil
}

func planSend(p engine.Planning, _ args, s state) (engine.Planned, sendResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Needed: true, Summary: "send the new binaries, unless the host has or fetches them", Unknown: []string{"changed"}}, sendResults{}
	case len(s.Items) == 0:
		return engine.Planned{Summary: "nothing to send ahead"}, sendResults{}
	}
	var total int64
	for _, i := range s.Items {
		total += i.Size
	}
	names := lists.Map(s.Items, func(i item) string { return i.File })
	return engine.Planned{Needed: true, Summary: fmt.Sprintf("send %s (%s)", strings.Join(names, ", "), size.Format(total))}, sendResults{true}
}

func applySend(ctx context.Context, h engine.Hands, a args, s state) (sendResults, error) {
	if len(s.Items) == 0 {
		return sendResults{}, nil
	}
	return sendResults{true}, s.send(ctx, h, a)
}

func settleSend(ctx context.Context, l engine.Look, a args, before state) (engine.Settlement, sendResults, error) {
	now, err := observeSend(ctx, l, a)
	return plans.Settlement(len(now.Items) == 0, len(now.Items) < len(before.Items)), sendResults{len(before.Items) > 0}, err
}

func verifySend(ctx context.Context, l engine.Look, a args, r sendResults) error {
	if !r.Changed {
		return nil // observeSend has just found that
	}
	now, err := observeSend(ctx, l, a)
	if err == nil && len(now.Items) > 0 {
		return fmt.Errorf("%s on %s is not the binary that was sent", now.Items[0].File, l.Host.Name())
	}
	return err
}
