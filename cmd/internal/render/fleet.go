package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Up to allRows clusters, a table has a row for each. Of more, it has a bar for each wave, up to allWaves,
// and rows for the clusters that need attention.
const (
	allRows  = 16
	allWaves = 12
	barWidth = 30
)

// FleetTitle returns "defrag on 3 clusters".
func FleetTitle(f *fleet.Fleet) string {
	return f.Name + " on " + prose.Count(len(f.Clusters), "cluster")
}

// Waves returns what a new fleet run is going to do.
func (p Paint) Waves(f *fleet.Fleet) string {
	title := p.bold(strings.TrimSpace("Fleet run "+f.ID)+": "+FleetTitle(f)) + fmt.Sprintf(", at most %d at once", f.Parallel)
	if f.Dry {
		title += "  DRY RUN: nothing is changed"
	}
	var rows [][]string
	waves := f.Waves()
	for i, wave := range waves {
		if i == allWaves && !p.Verbose {
			rows = append(rows, []string{"", "and " + prose.Count(len(waves)-i, "more wave") + ", shown with --verbose"})
			break
		}
		names := fleet.ListNames(clusterNames(wave))
		if p.Verbose {
			names = strings.Join(clusterNames(wave), ", ")
		}
		if rows = append(rows, []string{wave[0].WaveName(), names}); i == 0 && f.Pause && len(waves) > 1 {
			rows = append(rows, []string{p.cyan("pause"), "until etcdplay fleet resume"})
		}
	}
	text := title + "\n\n" + strings.Join(alignRows(rows), "\n") + "\n\n"
	var between []string
	if f.Between > 0 {
		between = append(between, "waits "+Span(f.Between))
	}
	if f.Recheck {
		between = append(between, "checks the clusters that are done")
	}
	if len(between) > 0 && len(waves) > 1 && !f.Dry {
		text += "Between waves it " + strings.Join(between, ", and then ") + ".\n\n"
	}
	if f.SkipHooks {
		text += p.yellow("The hooks of the inventory are skipped.") + "\n\n"
	}
	return text
}

func clusterNames(clusters []fleet.Cluster) []string {
	return lists.Map(clusters, func(c fleet.Cluster) string { return c.Name })
}

// Fleet returns the table of a fleet run, why clusters have failed, and the commands to type next.
func (p Paint) Fleet(f *fleet.Fleet, now time.Time, next []Command) string {
	lines := p.fleetLines(f, now, len(f.Clusters) <= allRows || p.Verbose || f.Dry, len(f.Waves()) <= allWaves)
	for _, c := range f.Clusters {
		if c.State == fleet.Failed {
			lines = append(lines, "", p.red(c.Name)+": "+cleanLine(c.Note))
		}
	}
	if len(next) > 0 {
		lines = append(lines, "")
	}
	for _, c := range next {
		lines = append(lines, c.For+": "+c.Text)
	}
	return strings.Join(lines, "\n") + "\n"
}

// ShowFleet shows as much of the table as fits into the terminal.
func (s *Screen) ShowFleet(f *fleet.Fleet, now time.Time) {
	room := max(s.Height, 10) - 1
	lines := s.Warn.fleetLines(f, now, len(f.Clusters)+5 <= room, len(f.Waves())+f.Parallel+6 <= room)
	s.Show(lines[:min(len(lines), room)]...)
}

func (p Paint) fleetLines(f *fleet.Fleet, now time.Time, hasAll, hasWaves bool) []string {
	lines := []string{p.bold("Fleet run "+f.ID+": "+FleetTitle(f)) + "  " + p.colourByState(f.State(), string(f.State())), ""}
	bars := [][]string{{"", p.progressBar(f.Clusters), fleet.Tally(f.Clusters)}}
	if !hasAll && hasWaves {
		bars[0][0] = "all"
		for _, wave := range f.Waves() {
			bars = append(bars, []string{wave[0].WaveName(), p.progressBar(wave), fleet.Tally(wave)})
		}
	}
	lines = append(lines, alignRows(bars)...)
	if gate := DescribeGate(f, now); gate != "" {
		lines = append(lines, "", "  "+gate)
	}
	if f.Why != "" {
		lines = append(lines, "", "  "+p.yellow(cleanLine(f.Why)))
	}
	var rows [][]string
	for _, c := range f.Clusters {
		if !hasAll && (c.State == fleet.Waiting || c.State == fleet.Skipped || c.State == fleet.OK && c.Note == "") {
			continue
		}
		note := cleanLine(c.Note)
		if c.State == fleet.Failed {
			note = fmt.Sprint("exit code ", c.Exit)
		}
		if c.IsUnwell {
			note = "not healthy after its run"
		}
		if c.State != fleet.Running {
			note = strings.TrimSpace(p.faint(c.Run) + "  " + note)
		}
		rows = append(rows, []string{p.faint(c.WaveName()), c.Name, p.colourByState(c.State, string(c.State)), ClusterTime(c, now), cleanLine(c.Worker), note})
	}
	if len(rows) > 0 {
		lines = append(append(lines, ""), alignRows(rows)...)
	}
	return lines
}

// DescribeGate returns what a fleet run does between two waves; "" if it is not there.
func DescribeGate(f *fleet.Fleet, now time.Time) string {
	switch g := f.NextGate(); {
	case g == nil || f.IsUnattended:
		return ""
	case now.Before(g.Until):
		return fmt.Sprintf("before wave %d: waiting until %s", g.Wave, g.Until.UTC().Format("2006-01-02 15:04:05Z"))
	case len(g.Serving) > 0:
		return fmt.Sprintf("before wave %d: checking %s again", g.Wave, prose.Count(len(g.Serving), "cluster"))
	}
	return ""
}

// ClusterTime returns how long the work on a cluster has taken; "" if that is not known.
func ClusterTime(c fleet.Cluster, now time.Time) string {
	switch {
	case c.State == fleet.Running && !c.Began.IsZero():
		return WholeSeconds(max(now.Sub(c.Began), 0))
	case c.State == fleet.Waiting || c.Ended.IsZero():
		return ""
	}
	return Span(c.Ended.Sub(c.Began))
}

// progressBar has a cell for each cluster, or for several. Such a cell shows the state that matters most.
func (p Paint) progressBar(clusters []fleet.Cluster) string {
	order := []fleet.State{fleet.Failed, fleet.Interrupted, fleet.Running, fleet.Waiting, fleet.OK, fleet.Skipped}
	signs := []string{"x", "!", "▒", "·", "█", "-"}
	var bar strings.Builder
	for cell := range barWidth {
		from, worst := cell*len(clusters)/barWidth, len(order)-1
		for _, c := range clusters[from:max(from+1, (cell+1)*len(clusters)/barWidth)] {
			worst = min(worst, max(slices.Index(order, c.State), 0))
		}
		bar.WriteString(p.colourByState(order[worst], signs[worst]))
	}
	return bar.String()
}

func (p Paint) colourByState(s fleet.State, text string) string {
	switch s {
	case fleet.OK:
		return p.green(text)
	case fleet.Failed:
		return p.red(text)
	case fleet.Running:
		return p.cyan(text)
	case fleet.Waiting, fleet.Skipped:
		return p.faint(text)
	}
	return p.yellow(text)
}

// ClusterChange returns the line of a log about a cluster's new state.
func (p Paint) ClusterChange(c fleet.Cluster) string {
	line := "  " + c.WaveName() + "  " + c.Name + ": " + p.colourByState(c.State, string(c.State)) + prose.OnHost(cleanLine(c.Worker))
	if c.Note != "" {
		line += ", " + cleanLine(c.Note)
	}
	return line + "\n"
}

// Fleets returns a list of fleet runs.
func (p Paint) Fleets(list []fleet.Summary) string {
	if len(list) == 0 {
		return "There is no fleet run yet.\n"
	}
	rows := [][]string{{"FLEET", "PLAYBOOK", "STATE", "CLUSTERS"}}
	for _, s := range list {
		rows = append(rows, []string{s.ID, s.Playbook, p.colourByState(s.State, string(s.State)), s.Clusters})
	}
	return strings.Join(alignRows(rows), "\n") + "\n"
}

// alignRows returns indented lines with these cells, which may have colours. It leaves out empty columns.
func alignRows(rows [][]string) (lines []string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], ansi.StringWidth(cell))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			if widths[i] > 0 {
				line.WriteString("  " + cell + strings.Repeat(" ", widths[i]-ansi.StringWidth(cell)))
			}
		}
		lines = append(lines, strings.TrimRight(line.String(), " "))
	}
	return lines
}
