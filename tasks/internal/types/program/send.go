package program

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Send copies the programs of a version to a host, and installs nothing.
func Send() *engine.Type {
	return engine.Define(engine.Spec[sendArgs, state, sendResults]{
		Name: "etcd_program_send",
		Doc: "Sends what etcd_program with the same arguments would send, under file names that no unit starts, such as /usr/bin/etcd-3.6.16.new. " +
			"So all hosts can get it at once, before the first restart. Where etcd runs in a container, it fetches the image of the version, " +
			"unless the host has it, and fails if it cannot. Packages, and binaries behind a link with their version " +
			"in it, are left to etcd_program, and so is every refusal.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Adapts: true, KeepsMembers: true, Timeout: 20 * time.Minute,
		Usual: engine.Usual{Seconds: 1, Unsure: true}, Purpose: engine.ReplacesProgram,
		Check: checkSend, ReachOf: reachOfSend, Footprint: footprintOfSend,
		Observe: observeSend, Plan: plans.Preparing("send the new binaries", planSend), Apply: applySend, Settle: settleSend, Verify: verifySend,
	})
}

type sendArgs struct {
	args
	AlsoImages []string `play:"also_images,nosecret" doc:"Further versions whose images are fetched, if etcd runs in a container. An upgrade through several versions then finds a missing image before its first restart." default:"none"`
}

func checkSend(a sendArgs) error {
	for _, version := range a.AlsoImages {
		if !wholeVersion.MatchString(version) {
			return &engine.ArgError{Arg: "also_images", Text: fmt.Sprintf("%q is not a version of etcd. Write all three numbers, such as 3.6.16.", version)}
		}
	}
	return check(a.args)
}

func reachOfSend(a sendArgs) engine.Reach { return reachOf(a.args) }

func footprintOfSend(ctx context.Context, l engine.Look, a sendArgs, s state) engine.Footprint {
	return footprint(ctx, l, a.args, s)
}

type sendResults struct {
	Changed bool `play:"changed" doc:"Whether anything had to be sent."`
}

// observeSend returns a state with only those items that are to be sent, and the images that are to be fetched.
func observeSend(ctx context.Context, l engine.Look, a sendArgs) (state, error) {
	s, err := observe(ctx, l, a.args)
	if s.How == image && plans.IgnoreImagined(err) == nil {
		s.Missing, err = s.findMissingImages(ctx, l.Host, append([]string{a.Version}, a.AlsoImages...))
		return s, err
	}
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

func planSend(p engine.Planning, _ sendArgs, s state) (engine.Planned, sendResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Needed: true, Summary: "send the new binaries, unless the host has or fetches them", Unknown: []string{"changed"}}, sendResults{}
	case len(s.Missing) > 0:
		return engine.Planned{Needed: true, Summary: "fetch " + strings.Join(s.Missing, ", ")}, sendResults{true}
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

// countUnsent returns how many files and images the host still has to get.
func (s state) countUnsent() int { return len(s.Items) + len(s.Missing) }

func applySend(ctx context.Context, h engine.Hands, a sendArgs, s state) (sendResults, error) {
	r := sendResults{s.countUnsent() > 0}
	for _, name := range s.Missing {
		if err := s.fetchImage(ctx, h, name); err != nil {
			return r, err
		}
	}
	if len(s.Items) == 0 {
		return r, nil
	}
	return r, s.send(ctx, h, a.args)
}

func settleSend(ctx context.Context, l engine.Look, a sendArgs, before state) (engine.Settlement, sendResults, error) {
	now, err := observeSend(ctx, l, a)
	return plans.Settlement(now.countUnsent() == 0, now.countUnsent() < before.countUnsent()), sendResults{before.countUnsent() > 0}, err
}

func verifySend(ctx context.Context, l engine.Look, a sendArgs, r sendResults) error {
	if !r.Changed {
		return nil // observeSend has just found that
	}
	now, err := observeSend(ctx, l, a)
	switch {
	case err != nil:
		return err
	case len(now.Missing) > 0:
		return fmt.Errorf("the image %s is not on %s", now.Missing[0], l.Host.Name())
	case len(now.Items) > 0:
		return fmt.Errorf("%s on %s is not the binary that was sent", now.Items[0].File, l.Host.Name())
	}
	return nil
}
