package runs

import (
	"context"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// identityOutputs are those in which a playbook describes the cluster that it puts in place.
var identityOutputs = []string{"cluster_id", "token", "inventory_members"}

// noteIdentity keeps the identityOutputs of an aborted playbook, as far as its done tasks decide them.
func (w *runWalk) noteIdentity(s *engine.Scope) {
	known := map[string]cty.Value{}
	for _, o := range w.program.Outputs {
		if o.Sensitive || !slices.Contains(identityOutputs, o.Name) {
			continue
		}
		if v, found := o.Value.Eval(s); !found.HasErrors() && v.IsWhollyKnown() {
			known[o.Name] = v
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.identities = append(w.identities, known)
}

// findLiveIdentity returns the identityOutputs of the cluster that answers, if this run has put it in place; else nil.
func (r *runner) findLiveIdentity(ctx context.Context) map[string]cty.Value {
	if !r.isReplaced() {
		return nil
	}
	live := r.surveyQuietly(ctx)
	if !live.Known || r.state.IsOldCluster(&live) {
		return nil
	}
	for _, outputs := range slices.Backward(r.identities) { // a caller ends after the playbooks that it calls
		if id, isKnown := outputs["cluster_id"]; isKnown && id.RawEquals(cty.StringVal(live.ID)) {
			return outputs
		}
	}
	return nil
}
