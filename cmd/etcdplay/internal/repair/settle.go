package repair

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

const settleTime = 20 * time.Second

// Settle checks until no fault is left that may end by itself, such as an election, for settleTime at
// most after the first check, which may itself take longer on a busy cluster.
// It calls waiting before each pause. If ctx ends in a pause, the error is runs.ErrInterrupted.
func Settle(ctx context.Context, checkOnce func() (check.Report, error), waiting func()) (check.Report, error) {
	report, err := checkOnce()
	for begun := time.Now(); ; report, err = checkOnce() {
		if err != nil || time.Since(begun) > settleTime || !slices.ContainsFunc(report.Faults(), func(f check.Finding) bool { return f.Passing }) {
			return report, err
		}
		waiting()
		if !engine.Sleep(ctx, time.Second) {
			return report, runs.ErrInterrupted
		}
	}
}
