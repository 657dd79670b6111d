package check

import "slices"

// order is the order in which the remedies of different findings are run. What brings members back comes
// first: they may have more data, and later steps need their votes. A new cluster comes before the mending
// of single members, which it makes needless. etcd adds no member while a dead one is listed.
var order = []string{
	"resume", "abort", "renew-certificates", "start-member", "recover-quorum-v3", "restore-v3", "stop-stray", "end-downgrade", "remove-member", "change-address",
	"promote-member", "move-leader", "restart-member", "replace-member", "join-member", "free-space", "disarm-alarm",
}

func (r Remedy) rank() int {
	if r.Verb != "run" {
		return slices.Index(order, r.Verb)
	}
	if i := slices.Index(order, r.Playbook); i >= 0 {
		return i
	}
	return len(order)
}

// Faults returns the findings because of which the cluster has to be repaired.
func (r Report) Faults() []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return !f.IsFault() })
}

// ChooseRemedy returns the remedy to run next, and its finding. Of each fault it considers the first
// remedy that needs no person, does not wait, and was not tried. ok is false if there is none.
func (r Report) ChooseRemedy(tried func(Remedy) bool) (found Finding, best Remedy, ok bool) {
	for _, f := range r.Faults() {
		i := slices.IndexFunc(f.Remedies, func(r Remedy) bool { return !r.Manual && !r.Waits && !tried(r) })
		if i >= 0 && (!ok || f.Remedies[i].rank() < best.rank()) {
			found, best, ok = f, f.Remedies[i], true
		}
	}
	return found, best, ok
}
