package render

import (
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Value returns v on one line, as in a playbook. For a part that is not known yet, it says
// after which tasks it will be known. Sensitive parts are not shown.
func Value(v cty.Value, waits []string) string { return diag.Value(v, After(waits)) }

// After says when something will be known.
func After(waits []string) string {
	if len(waits) == 0 {
		return "(known during the run)"
	}
	return "(known after " + strings.Join(waits, ", ") + ")"
}
