package testcmd

import (
	"encoding/xml"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/lists"
)

type status string

const (
	passed  status = "ok"
	failed  status = "failed"
	skipped status = "skipped"
)

// result is how a scenario has ended.
type result struct {
	File    string  `json:"file"`
	Log     string  `json:"log"` // its steps since the last comment, with their output
	Status  status  `json:"-"`
	Seconds float64 `json:"-"`
}

func count(results []result, s status) int {
	return lists.Count(results, func(r result) bool { return r.Status == s })
}

func printResult(ui *console.Console, r result, verbose bool) {
	text := fmt.Sprintf("%-7s %s (%.1fs)\n", r.Status, r.File, r.Seconds)
	record := render.Record{Message: r.File + ": " + string(r.Status), Type: "scenario", Status: string(r.Status), Seconds: r.Seconds, Data: r}
	if r.Status == failed {
		record.Level = "error"
	}
	log := r.Log
	if !verbose {
		log = shortenLog(log)
	}
	if (r.Status != passed || verbose) && log != "" {
		text += "    " + strings.ReplaceAll(log, "\n", "\n    ") + "\n"
	}
	ui.Result(text, record)
}

// shortenLog returns the reason of a failure, followed by the end of a log that would not fit on a screen.
func shortenLog(log string) string {
	const mostLines = 30
	lines := strings.Split(log, "\n")
	reason := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "FAIL: ") })
	if reason <= mostLines {
		return log
	}
	heading := fmt.Sprintf("The last %d of %d lines before the failure (--verbose shows all):", mostLines, reason)
	return strings.Join(slices.Concat(lines[reason:], []string{"", heading}, lines[reason-mostLines:reason]), "\n")
}

func printSummary(ui *console.Console, results []result) {
	text, all := fmt.Sprintf("%d passed, %d failed", count(results, passed), count(results, failed)), passed
	if n := count(results, skipped); n > 0 {
		text += fmt.Sprintf(", %d skipped", n)
	}
	if count(results, failed) > 0 {
		all = failed
	}
	ui.Result(text+".\n", render.Record{Message: text, Type: "summary", Status: string(all), Data: map[string]int{
		"passed": count(results, passed), "failed": count(results, failed), "skipped": count(results, skipped),
	}})
}

// writeJUnit writes the results in the form that CI systems show.
func writeJUnit(file string, results []result) error {
	type testCase struct {
		Name    string  `xml:"name,attr"`
		Class   string  `xml:"classname,attr"`
		Time    string  `xml:"time,attr"`
		Failure *string `xml:"failure"`
		Skipped *string `xml:"skipped"`
	}
	suite := struct {
		XMLName  xml.Name   `xml:"testsuite"`
		Name     string     `xml:"name,attr"`
		Tests    int        `xml:"tests,attr"`
		Failures int        `xml:"failures,attr"`
		Skipped  int        `xml:"skipped,attr"`
		Cases    []testCase `xml:"testcase"`
	}{Name: "etcdplay", Tests: len(results), Failures: count(results, failed), Skipped: count(results, skipped)}
	for _, r := range results {
		c := testCase{Name: r.File, Class: suite.Name, Time: fmt.Sprintf("%.3f", r.Seconds)}
		switch r.Status {
		case failed:
			c.Failure = &r.Log
		case skipped:
			c.Skipped = &r.Log
		}
		suite.Cases = append(suite.Cases, c)
	}
	text, err := xml.MarshalIndent(suite, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(xml.Header+string(text)+"\n"), 0o644)
}
