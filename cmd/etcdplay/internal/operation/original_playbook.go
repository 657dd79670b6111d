package operation

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// hasAcceptedChanges reports whether the run has continued with edited files. Its copies then may lack the cleanup
// for tasks that it has run.
func hasAcceptedChanges(r *runs.Record) bool {
	return slices.ContainsFunc(r.Overrides, func(text string) bool { return strings.HasPrefix(text, "changes of ") })
}

// loadPlaybook reads the playbook. With usesCopies it prefers the past run's copies of the playbook, its templates and
// its variable files: a run can be closed whatever has become of the files.
func (b *Binding) loadPlaybook(src *Source) (*hcl.Playbook, error) {
	if src.usesCopies {
		original, err := b.readCopy(src.Past)
		if err == nil && original.Digest() == src.Past.Playbook.Digest {
			b.warnOfEdits(original, src.Playbook)
			return original, nil
		}
	}
	pb, _, err := b.site.LoadPlaybook(src.Playbook)
	if err != nil && src.Past != nil {
		return nil, b.explainUnloadable(src.Past, err)
	}
	return pb, err
}

// readCopy reads the playbook of a run from the run's copies.
func (b *Binding) readCopy(r *runs.Record) (*hcl.Playbook, error) {
	recorded := b.site
	recorded.Sent = r.Source
	pb, _, _, err := recorded.ReadPlaybook(r.Invocation.Playbook)
	return pb, err
}

// warnOfEdits tells the operator that an edit of the playbook has no effect on the abort.
func (b *Binding) warnOfEdits(original *hcl.Playbook, ref string) {
	now, _, _, err := b.site.ReadPlaybook(ref)
	if err == nil && now.Digest() == original.Digest() {
		return
	}
	b.site.View.Findings(engine.Diagnostics{{
		Severity: engine.Warning, Summary: "The playbook has changed",
		Detail: "The abort uses the run's copy of the original playbook. To run the cleanup of the edited playbook instead, add --accept-changes.",
	}}, nil)
}
