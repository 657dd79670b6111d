package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// Grade is the state of a cluster in an Overview. A greater one is worse.
type Grade int

// The grades. Unknown means that a file or a place could not be read.
const (
	GradeFine Grade = iota
	GradeWarning
	GradeUnknown
	GradeCritical
)

func (g Grade) String() string { return [...]string{"fine", "warning", "unknown", "critical"}[g] }

func (g Grade) level() check.Level {
	return [...]check.Level{check.Fine, check.Warning, check.Critical, check.Critical}[g]
}

// Overview is a table of many clusters, worst first.
type Overview struct {
	Subject string   // "Check" or "Backups"
	Columns []string // the headings of OverviewRow.Cells
	Rows    []OverviewRow
}

// OverviewRow is a cluster, or one of its places for backups.
type OverviewRow struct {
	Cluster  string
	Grade    Grade
	Cells    []string
	Problems []string // worst first
	Command  string   // shows more
	// Remedy and RemedyCommands say what to do about the worst problem, if that is known.
	Remedy         string
	RemedyCommands []string
}

// newOverview sorts the rows, and fills up their cells.
func newOverview(subject string, columns []string, rows []OverviewRow) Overview {
	for i := range rows {
		rows[i].Cells = append(rows[i].Cells, slices.Repeat([]string{"-"}, len(columns)-len(rows[i].Cells))...)
	}
	slices.SortStableFunc(rows, func(a, b OverviewRow) int { return cmp.Compare(b.Grade, a.Grade) })
	return Overview{subject, columns, rows}
}

// Worst returns the grade of the first row.
func (o Overview) Worst() Grade { return o.Rows[0].Grade }

// countClusters returns how many clusters have each grade. A cluster counts with its worst row.
func (o Overview) countClusters() (counts map[string]int, total int) {
	counts, seen := map[string]int{}, map[string]bool{}
	for _, r := range o.Rows {
		if !seen[r.Cluster] {
			seen[r.Cluster] = true
			counts[r.Grade.String()]++
		}
	}
	return counts, len(seen)
}

// Verdict returns "200 clusters: 10 critical, 190 fine."
func (o Overview) Verdict() string {
	counts, total := o.countClusters()
	var parts []string
	for g := GradeCritical; g >= GradeFine; g-- {
		if n := counts[g.String()]; n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", g))
		}
	}
	return prose.Count(total, "cluster") + ": " + strings.Join(parts, ", ") + "."
}

// Overview returns the table with the worst problem of each row, and how to learn more about the first.
func (p Paint) Overview(o Overview) string {
	rows := [][]string{slices.Concat([]string{"CLUSTER", "STATE"}, o.Columns, []string{"PROBLEM"})}
	for _, r := range o.Rows {
		problem := ""
		if len(r.Problems) > 0 {
			problem = prose.OneLine(r.Problems[0])
		}
		if len(r.Problems) > 1 {
			problem += fmt.Sprintf(" (and %d more)", len(r.Problems)-1)
		}
		cells := lists.Map(slices.Concat([]string{r.Cluster, ""}, r.Cells, []string{problem}), cleanLine)
		cells[1] = p.colourByLevel(r.Grade.level(), r.Grade.String())
		rows = append(rows, cells)
	}
	text := strings.Join(alignRows(rows), "\n") + "\n\n" + p.bold(p.colourByLevel(o.Worst().level(), o.Verdict())) + "\n"
	if first := o.Rows[0]; first.Command != "" {
		text += "More about " + first.Cluster + ": " + first.Command + "\n"
	}
	return text
}

// Records returns a record of type overview_row for each row, and one of type overview.
func (o Overview) Records() (records []Record) {
	for _, r := range o.Rows {
		records = append(records, Record{
			Level: recordLevel(r.Grade.level()), Message: r.Cluster + ": " + r.Grade.String(), Type: "overview_row", Cluster: r.Cluster, Status: r.Grade.String(),
			Data: map[string]any{"problems": append([]string{}, r.Problems...), "command": r.Command},
		})
	}
	counts, _ := o.countClusters()
	return append(records, Record{Level: recordLevel(o.Worst().level()), Message: o.Verdict(), Type: "overview", Status: o.Worst().String(), Counts: counts})
}

// Nagios returns the line and the exit code of a monitoring plugin.
func (o Overview) Nagios() (line string, code int) {
	code = [...]int{0, 1, NagiosUnknownCode, 2}[o.Worst()]
	text := o.Verdict()
	if first := o.Rows[0]; len(first.Problems) > 0 {
		text += " " + first.Cluster + ": " + first.Problems[0]
	}
	counts, total := o.countClusters()
	return fmt.Sprintf("ETCD %s - %s|clusters=%d;;;0 critical=%d;;0;0 unknown=%d;;;0 warning=%d;0;;0\n",
		[...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[code], nagiosText(text), total, counts["critical"], counts["unknown"], counts["warning"]), code
}
