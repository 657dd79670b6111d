package console

import (
	"bytes"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

func TestWarningAppearsOnce(t *testing.T) {
	var out bytes.Buffer
	ui := New(nil, strings.NewReader(""), &out, &out, nil)
	for _, file := range []string{"inventory.hcl", "copy.hcl"} {
		ui.Findings(engine.Diagnostics{
			{Severity: engine.Warning, Summary: "Even", Code: string(diag.ClusterSize), Subject: &engine.Range{File: file}},
			{Severity: engine.Warning, Summary: "Same"},
			{Severity: engine.Warning, Summary: "Other", Detail: file},
			{Severity: engine.Error, Summary: "Wrong"},
		}, nil)
	}
	for title, want := range map[string]int{"Even": 1, "Same": 1, "Other": 2, "Wrong": 2} {
		if got := strings.Count(out.String(), title); got != want {
			t.Errorf("got %q %d times, want %d, in:\n%s", title, got, want, &out)
		}
	}
}
