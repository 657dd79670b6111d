package runs

import (
	"context"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

// provideAgain has a finished round bring back its temporary file, and takes its recorded results. The run goes on
// without the file, since the hosts may have all that they need. If not, the task that opens it fails.
func (x *taskRun) provideAgain(ctx context.Context) (cty.Value, error) {
	if _, err := x.checkRecorded(); err != nil {
		return cty.NilVal, err
	}
	_, err := x.readWith(ctx, func(ctx context.Context, look engine.Look) (cty.Value, error) {
		_, err := x.t.Type.Observe(ctx, look, x.plain)
		return cty.EmptyObjectVal, err
	})
	if err != nil {
		x.warn(planner.WarnOfTemporary(x.address, err))
	}
	return x.takeRecorded(ctx)
}
