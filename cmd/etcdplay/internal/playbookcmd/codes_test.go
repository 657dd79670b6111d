package playbookcmd

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCodesPage holds docs/codes.md to the lists in the program.
func TestCodesPage(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Safety rules, codes and alerts\n\n`etcdplay explain Q9`, `etcdplay explain EP4003` and `etcdplay explain etcdNoLeader` print one of these.\n")
	table := func(title, intro string, codes []listedCode) {
		b.WriteString("\n## " + title + "\n\n" + intro + "\n\n| | |\n|---|---|\n")
		for _, c := range codes {
			if c.source != "" {
				c.meaning += " ([source](" + c.source + "))"
			}
			b.WriteString("| " + c.id + " | " + strings.ReplaceAll(c.meaning, "|", `\|`) + " |\n")
		}
	}
	table("Safety rules", "A change that breaks one is refused with exit code 3, and the message names it.", safetyRules())
	table("Diagnostic codes", "Each finding has one, in `--json` too. A code never changes its meaning.", diagnosticCodes())
	table("Findings of etcdplay check", "Each has one, as `code` in `--json` and in the metrics of `--textfile`.", findingCodes())
	table("Traps of an update", "What can go wrong in the step from one minor release of etcd to the next. `etcdplay explain upgrade` has them by step.", trapCodes())
	b.WriteString("\n## Alerts\n\netcd ships these alerts for Prometheus, in `contrib/mixin` of its repository. Each has a heading of its own, for the `runbook_url` of the alert.\n")
	for _, c := range alertCodes() {
		b.WriteString("\n### " + c.id + "\n\n" + c.meaning + "\n\n```sh\n" + strings.Join(c.commands, "\n") + "\n```\n")
	}
	path := filepath.Join("..", "..", "..", "..", "docs", "codes.md")
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != b.String() {
		t.Error("docs/codes.md is not what the program has; go test ./cmd/etcdplay/internal/playbookcmd -run TestCodesPage -update writes it")
	}
}

var update = flag.Bool("update", false, "write the expected files anew")
