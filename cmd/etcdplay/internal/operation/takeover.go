package operation

import (
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// checkTakeovers refuses an incomplete ID before the plan. Only the machine of a run could complete its ID.
func (req *Request) checkTakeovers() error {
	for _, id := range req.TakesOver {
		if !engine.IsRunID(id) {
			return exit.Usagef("", "--take-over needs the full ID of a run, as %s prints it, and got %q.", advice.Inline("check"), id)
		}
	}
	return nil
}

// findInterrupted is runs.FindInterrupted, but asks the hosts whether the run that it finds was taken over.
func (op *Operation) findInterrupted(ctx context.Context) *runs.Record {
	r := runs.FindInterrupted(op.state, op.Program.Cluster.Name)
	if r == nil || !op.logsInToHosts() {
		return r
	}
	runs.ReadNotes(op.limit(ctx), op.Program, op.Env())
	return runs.FindInterrupted(op.state, op.Program.Cluster.Name)
}

// logsInToHosts reports whether the operation needs a login to the members' hosts in any case.
func (op *Operation) logsInToHosts() bool {
	return runs.ChangesCluster(op.Program) || op.Bound.NeedsHosts(op.Program.Cluster.Name)
}

// findMasker is runs.Env.MaskedBy.
func findMasker(ctx context.Context, host conn.Reader, unit string) (string, error) {
	u, err := host.Unit(ctx, unit)
	if errors.Is(err, conn.ErrNoUnit) || errors.Is(err, conn.ErrUnsupported) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return etcdunit.MaskedBy(ctx, host, u)
}
