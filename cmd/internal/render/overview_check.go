package render

import (
	"cmp"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// Checked is the check of one of many clusters.
type Checked struct {
	Cluster string
	Report  *check.Report // nil if the cluster could not be checked
	Problem string        // why not
	Command string        // checks it alone
}

// CheckOverview returns the table of the checks. There has to be at least one.
func CheckOverview(all []Checked) Overview {
	return newOverview("Check", []string{"SERVING", "MAY FAIL", "ETCD"}, lists.Map(all, Checked.row))
}

func (c Checked) row() OverviewRow {
	row := OverviewRow{Cluster: c.Cluster, Grade: GradeUnknown, Command: c.Command}
	r := c.Report
	if r == nil {
		row.Problems = []string{c.Problem}
		return row
	}
	row.Grade = [...]Grade{GradeFine, GradeWarning, GradeCritical, GradeUnknown}[NagiosCode(*r)]
	for _, f := range r.Findings {
		if f.Level > check.Note {
			row.Problems = append(row.Problems, findingText(f))
		}
	}
	if len(row.Problems) > 0 {
		row.Remedy, row.RemedyCommands = r.Findings[0].Cure, r.Findings[0].Commands
	}
	if r.Cluster.Known {
		b, version := r.Cluster.Budget(), ""
		for _, m := range r.Cluster.Members {
			if version = cmp.Or(version, m.Version); m.Version != "" && m.Version != version {
				version = "mixed"
			}
		}
		row.Cells = []string{fmt.Sprint(b.Healthy, " of ", b.Voters), fmt.Sprint(max(b.Tolerance(), 0)), cmp.Or(version, "-")}
	}
	return row
}

// Records returns those of CheckRecords, with the name of the cluster.
func (c Checked) Records() (records []Record) {
	if c.Report != nil {
		records = CheckRecords(*c.Report)
	}
	for i := range records {
		records[i].Cluster = c.Cluster
	}
	return records
}

// WriteAllMetrics is WriteMetrics for several clusters.
func WriteAllMetrics(file string, all []Checked, now time.Time) error {
	g := newGauges("check")
	for _, c := range all {
		m := checkMetrics{gauges: g, cluster: c.Cluster}
		m.add("timestamp_seconds", "When the cluster was checked last, as Unix time.", float64(now.Unix()))
		m.add("success", "Whether the state of the cluster could be read.", oneIf(c.Report != nil && c.Report.Cluster.Known))
		if c.Report != nil {
			m.addReport(c.Report)
		}
	}
	return g.write(file)
}
