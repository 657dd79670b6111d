package swap

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
)

// LossCheckType fails where a swap would ask, so that a rescue can start the old members again before anybody answers.
func LossCheckType() *engine.Type {
	return engine.Define(engine.Spec[lossCheckArgs, struct{}, struct{}]{
		Name: "etcd_loss_check",
		Doc: "Fails if the operator has confirmed the loss of a number of revisions, and the old members have accepted further writes since " +
			"they were counted. A resume then asks about these writes. The answer is final only while all members are stopped.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 0.1},
		Observe: observeLossCheck,
		Report:  func(lossCheckArgs, struct{}) struct{} { return struct{}{} },
		Plan: func(engine.Planning, lossCheckArgs, struct{}) (engine.Planned, struct{}) {
			return engine.Planned{Summary: "whether more is lost than was confirmed"}, struct{}{}
		},
	})
}

type lossCheckArgs struct {
	Lost     []string `play:"lost,nosecret" doc:"Names of hosts that are permanently lost." default:"none"`
	KeepsAll bool     `play:"keeps_all" doc:"As in etcd_data_swap: the writes cannot be given up." default:"false"`
}

func observeLossCheck(ctx context.Context, l engine.Look, a lossCheckArgs) (none struct{}, _ error) {
	if l.Consent == nil || !l.Consent.IsCounted() {
		return none, nil
	}
	loss := findLaterWrites(ctx, l, a.Lost)
	if loss.Typed == "" || a.KeepsAll {
		return none, judgeLaterWrites(loss, l.RunID).Err()
	}
	return none, fmt.Errorf("the cluster would also lose %s, so no data was changed. %s To give them up, run %s",
		loss.What, loss.Detail, advice.Inline("resume", l.RunID, "--yes", "--confirm", loss.Typed))
}
