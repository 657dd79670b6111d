package save

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
)

func (s saveState) describeV2Keys() string {
	if s.V2Keys == 0 {
		return ""
	}
	return "the snapshot lacks " + prose.Count(s.V2Keys, "v2 key") + " of the cluster, because etcd saves only the keys of the v3 API"
}

func (s saveState) warnOfV2Keys() engine.Diagnostic {
	return engine.Diagnostic{
		Severity: engine.Warning,
		Summary:  "The v2 keys are not saved",
		Detail:   engine.Capitalize(s.describeV2Keys()) + ". A restore does not bring them back, so move their clients to the v3 API.",
	}
}

// planHasWarned is missing if the save follows a change, because a plan does not observe it then.
const planHasWarned engine.Decision[bool] = "warned_of_v2_keys"

func (s saveState) notePlanWarning(l engine.Look) {
	if l.Warn == nil && s.V2Keys > 0 {
		planHasWarned.Set(l, "", true)
	}
}

func (s saveState) warnUnlessPlanHas(l engine.Look) {
	hasWarned, _ := planHasWarned.Get(l, "")
	if s.V2Keys > 0 && !hasWarned && l.Warn != nil {
		warning := s.warnOfV2Keys()
		l.Warn(warning.Summary, warning.Detail)
	}
}
