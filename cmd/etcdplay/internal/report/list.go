package report

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// List returns a table of runs. Where it is wider than width, it leaves out when they started, since an ID has
// the time of its plan, and then how long they took. A width of zero has no limit.
func List(records []*runs.Record, width int) (table string) {
	const started = 4 // its column
	rows := [][]string{{"RUN", "STATE", "PLAYBOOK", "CLUSTER", "STARTED", "TOOK"}}
	for _, r := range records {
		took := render.Span(r.Ended.Sub(r.Started))
		if r.Started.IsZero() { // its run journal cannot be read
			took = "-"
		}
		rows = append(rows, []string{r.Identity.ID, string(r.State), r.Playbook.Name, r.Cluster, TimeOr(r.Started, "-"), took})
	}
	for leftOut := range 3 {
		var lines strings.Builder
		for _, cells := range rows {
			lines.WriteString(strings.Join(slices.Concat(cells[:started], cells[started+leftOut:]), "\t") + "\n")
		}
		table = Table(lines.String())
		if width <= 0 || !slices.ContainsFunc(strings.Split(table, "\n"), func(line string) bool { return len(line) > width }) {
			break
		}
	}
	return table
}
