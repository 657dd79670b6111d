package console

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// PrintRefusal prints why a plan cannot be run. A check of the playbook that does not hold is not a mistake
// in it, so an operator gets its message alone. --verbose and --json also have its source and values.
func (ui *Console) PrintRefusal(failed engine.Diagnostics, sources map[string][]byte) {
	if !ui.JSON && !ui.Screen.Warn.Verbose {
		failed = changeEach(failed, shortenRefusal)
	}
	ui.Findings(failed, sources)
}

func shortenRefusal(d *engine.Diagnostic) {
	// Without a message, only the source says what is wrong.
	if d.Code != runs.CodeAssert && d.Code != runs.CodeCondition || d.Detail == "The condition does not hold." {
		return
	}
	d.Summary, d.Subject, d.Values = "Refused by "+d.Task, nil, nil
	if !strings.Contains(d.Detail, "`etcdplay ") && !strings.Contains(d.Detail, "--var ") {
		d.Detail += "\n\nFor the state of the cluster: " + advice.Inline("check") + "\nFor the condition that does not hold, add --verbose."
	}
}
