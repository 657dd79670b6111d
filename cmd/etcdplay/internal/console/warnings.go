package console

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// abridgeWarnings returns the findings without the warnings that this command has printed before. Errors always stay.
func (o *textOutput) abridgeWarnings(ds engine.Diagnostics) engine.Diagnostics {
	if !o.screen.Warn.Brief {
		return ds
	}
	return lists.Filter(changeEach(ds, shortenSizeWarning), func(d engine.Diagnostic) bool {
		if d.Severity != engine.Warning {
			return true
		}
		_, isRepeated := o.warned.LoadOrStore(o.formatFindings(engine.Diagnostics{d}, nil), true)
		return !isRepeated
	})
}

// shortenSizeWarning removes the source from a warning about the size of a cluster. Every command prints that warning,
// and the line of the inventory is not what is wrong.
func shortenSizeWarning(d *engine.Diagnostic) {
	if d.Severity == engine.Warning && d.Code == string(diag.ClusterSize) {
		d.Summary, d.Subject = d.Summary+" in "+d.In, nil
	}
}
