package runs

import (
	"context"
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// provideAgain has a finished round bring back its temporary file, and takes its recorded results. An abort goes on
// without the file, since it has to be possible whatever is lost.
func (x *taskRun) provideAgain(ctx context.Context) (cty.Value, error) {
	if _, err := x.checkRecorded(); err != nil {
		return cty.NilVal, err
	}
	_, err := x.readWith(ctx, func(ctx context.Context, look engine.Look) (cty.Value, error) {
		_, err := x.t.Type.Observe(ctx, look, x.plain)
		return cty.EmptyObjectVal, err
	})
	if err != nil && !x.closes() {
		return cty.NilVal, fmt.Errorf("getting its file again, because a later task needs it: %w", err)
	}
	return x.takeRecorded(ctx)
}
