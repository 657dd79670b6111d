package schedulecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/schedule"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// scheduledRecord is a scheduled playbook in the output of --json.
type scheduledRecord struct {
	Playbook string    `json:"playbook"`
	Cluster  string    `json:"cluster"`
	Unit     string    `json:"unit"`
	Last     time.Time `json:"last,omitzero"` // when its last run ended
	Result   string    `json:"result"`        // of that run: "ok" or "failed", or "running"; "" if it is not known
	Next     time.Time `json:"next,omitzero"`
}

func listSchedules(ui *console.Console, f scheduleFlags) error {
	var found []scheduledRecord
	read := func(ctx context.Context, host conn.Host, _ string) (err error) {
		found, err = readSchedules(ctx, host)
		return err
	}
	var err error
	if f.on == "" || f.on == thisMachine {
		in := ui.CatchSignals()
		defer in.Stop()
		var host conn.Host
		if host, err = local.Dial(thisMachine); err == nil {
			err = read(in.Ctx, host, "")
		}
	} else {
		err = onScheduleHost(ui, f, read)
	}
	if err != nil {
		return err
	}
	printSchedules(ui, found, hostTitle(cmp.Or(f.on, thisMachine)))
	return nil
}

// listScript prints the properties of all timers of etcdplay and of their services, and how the last
// run of each ended. Only root can read that. $1 is the prefix of units, and $2 the name of the file.
const listScript = `
[ -d /run/systemd/system ] || exit 0
systemctl show --all --property=Id,Description,ActiveState,NextElapseUSecRealtime "$1*.timer" "$1*.service" || exit
for f in /var/lib/"$1"*/"$2"; do
  [ -r "$f" ] || continue
  d=${f%/*}
  printf '\nLast=%s\nEnded=%s\nResult=%s\n' "${d##*/}" "$(stat -c %Y "$f")" "$(cat "$f")"
done
`

// readSchedules reads what is scheduled on a host.
func readSchedules(ctx context.Context, host conn.Reader) ([]scheduledRecord, error) {
	res, err := host.Query(ctx, conn.Command{
		Argv: []string{"/bin/sh", "-c", listScript, "sh", schedule.Prefix, schedule.LastResult},
		Env:  map[string]string{"TZ": "UTC", "LC_ALL": "C"},
	})
	if err != nil {
		return nil, err
	}
	if res.ExitCode != 0 {
		return nil, fmt.Errorf("cannot list the timers of %s: %s", host.Name(), strings.TrimSpace(string(res.Stderr)))
	}
	return parseSchedules(string(res.Stdout)), nil
}

// parseSchedules reads the output of listScript, in which empty lines separate the units.
func parseSchedules(text string) []scheduledRecord {
	var all []scheduledRecord
	services := map[string]string{} // their ActiveState
	ended := map[string]scheduledRecord{}
	for unit := range strings.SplitSeq(text, "\n\n") {
		p := map[string]string{}
		for line := range strings.Lines(unit) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			p[name] = value
		}
		playbook, cluster, ours := schedule.ParseDescription(p["Description"])
		name, isTimer := strings.CutSuffix(p["Id"], ".timer")
		switch {
		case p["Last"] != "":
			seconds, _ := strconv.ParseInt(p["Ended"], 10, 64) // stat prints nothing else
			last := scheduledRecord{Last: time.Unix(seconds, 0).UTC(), Result: "failed"}
			if p["Result"] == "success" {
				last.Result = "ok"
			}
			ended[p["Last"]] = last
		case ours && isTimer:
			all = append(all, scheduledRecord{Playbook: playbook, Cluster: cluster, Unit: name, Next: parseTimestamp(p["NextElapseUSecRealtime"])})
		case ours:
			services[strings.TrimSuffix(name, ".service")] = p["ActiveState"]
		}
	}
	for i := range all {
		s := &all[i]
		s.Last, s.Result = ended[s.Unit].Last, ended[s.Unit].Result
		switch services[s.Unit] {
		case "activating", "deactivating":
			s.Result = "running"
		case "failed":
			s.Result = "failed"
		}
	}
	slices.SortFunc(all, func(a, b scheduledRecord) int { return strings.Compare(a.Unit, b.Unit) })
	return all
}

// parseTimestamp reads a time of systemctl; zero if there is none.
func parseTimestamp(text string) time.Time {
	t, err := time.Parse("Mon 2006-01-02 15:04:05 MST", text)
	if err != nil {
		return time.Time{}
	}
	return t.UTC()
}

func printSchedules(ui *console.Console, all []scheduledRecord, on string) {
	if len(all) == 0 {
		ui.Remark("Nothing is scheduled on " + on + ".\n")
		return
	}
	at := func(t time.Time) string {
		if t.IsZero() {
			return "-"
		}
		return report.Time(t)
	}
	var b strings.Builder
	fmt.Fprintln(&b, "PLAYBOOK\tCLUSTER\tLAST\tRESULT\tNEXT\tUNIT")
	var records []render.Record
	for _, s := range all {
		records = append(records, render.Record{Message: s.Playbook + " on cluster " + s.Cluster, Type: "scheduled", Data: s})
		fmt.Fprintf(&b, "%s\t%s\t%s\t%s\t%s\t%s\n", s.Playbook, s.Cluster, at(s.Last), cmp.Or(s.Result, "-"), at(s.Next), s.Unit)
	}
	ui.Result(report.Table(b.String()), records...)
}
