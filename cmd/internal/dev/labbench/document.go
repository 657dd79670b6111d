package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// measured is the result of one part.
type measured struct {
	Date    time.Time
	Machine string // with the versions of the programs
	Jobs    []job
}

func describeMachine(ctx context.Context, s setup) (string, error) {
	_, model, _ := strings.Cut(readText("/proc/cpuinfo"), "model name\t: ")
	model, _, _ = strings.Cut(model, "\n")
	var text strings.Builder
	text.WriteString(fmt.Sprintf("%d processors (%s)", runtime.NumCPU(), model))
	if isBusy() {
		text.WriteString(" **that were overloaded with other work**")
	}
	for _, v := range [][]string{{s.Etcdplay, "version"}, {filepath.Join(s.Etcd, "etcd"), "--version"}, {"ssh", "-V"}} {
		out, err := exec.CommandContext(ctx, v[0], v[1:]...).CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("%s: %w", v[0], err)
		}
		first := strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' || r == ',' })[0]
		text.WriteString(", " + strings.Replace(first, " Version:", "", 1))
	}
	return text.String(), nil
}

// isBusy reports whether other work takes most of the processor time. The load average would also count work that has
// just ended, such as the build.
func isBusy() bool {
	var up, idle, laterUp, laterIdle float64
	fmt.Sscan(readText("/proc/uptime"), &up, &idle)
	time.Sleep(5 * time.Second)
	fmt.Sscan(readText("/proc/uptime"), &laterUp, &laterIdle)
	available := (laterUp - up) * float64(runtime.NumCPU())
	return laterIdle-idle < available/2
}

// readResults returns the recorded figures, by part.
func (s setup) readResults() (map[string]measured, error) {
	all := map[string]measured{}
	text, err := os.ReadFile(s.Results)
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", s.Results, err)
	}
	return all, nil
}

// record replaces the figures of a part, unless that is "", and writes the document with those of all parts.
func (s setup) record(part string, m measured) error {
	all, err := s.readResults()
	if err != nil {
		return err
	}
	if part != "" {
		all[part] = m
	}
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(s.Results, append(text, '\n'), 0o644), writeDocument(s.Document, document(all)))
}

// otherMeasurements begins the part of the document that is not generated.
const otherMeasurements = "\n## Other measurements\n"

// writeDocument replaces the generated part of the document.
func writeDocument(path, generated string) error {
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, rest, found := strings.Cut(string(old), otherMeasurements); found {
		generated += otherMeasurements + rest
	}
	return os.WriteFile(path, []byte(generated), 0o644)
}

const method = `# Benchmarks

These tables compare etcdplay with bash scripts that do the same job. The scripts are what somebody writes who knows etcd
and ssh well: one connection to each host, all hosts at once, and no checks but exit codes and health.
etcdplay also plans, checks the quorum before each change, keeps a run journal, and reads back what it has done.

## Method

- Three hosts of the lab, each a container with systemd and sshd. They share the processors and the disk
  with the operator's side, so a job that is bound by these takes less time on machines of their own.
- Each cluster has a history of more than 300 writes. Values have 3 KB, and a database of them compresses
  about 12 to 1, unless the job says otherwise.
- A network link with a round trip time is shared by all hosts and carries only SSH. The scripts use ` + "`ssh -C`" + ` on it.
- etcdplay and the script take turns, each from the same state. No host has a copy of etcdplay at the
  beginning. The time is that of the whole command, as the median of its rounds.
- In a restore, all members are stopped and have their old data, and the snapshot is on the operator's machine.
- In a recovery of the quorum, one member runs, and two have lost their data. The jobs with 2 GB have
  keys like those of Kubernetes, which compress about 5 to 1.
- In the part compare, no database is in the page cache, so each host reads a snapshot of its member. Sending that takes etcd about as much
  processor time as the whole script of the check takes. Here, three hosts share two processors, so three snapshots at once take about three times as long.
  No client writes in that part; with writes, a replacement reads one more snapshot, beside that of the new member.

## Times

| job | link | etcdplay | script | ratio | bytes, etcdplay | bytes, script | rounds |
|---|---|--:|--:|--:|--:|--:|--:|
`

const again = `
## Measuring again

    make bench-lab                        # as root on Linux
    make bench-lab FLAGS='-part restore'  # one part; the others keep their figures
    make bench-lab FLAGS='-part clients -job backup -cache evicted -logs /tmp/logs'  # one row, and the command's output

` + "`bin/bench-lab -help`" + ` lists the parts. The part ` + "`large`" + ` needs 36 GB of disk. The part ` + "`clients`" + ` needs 18 GB of disk, and memory to cache three databases,
and fails if it misses a goal. The scripts, and the figures of each round, are in [cmd/internal/dev/labbench](../../cmd/internal/dev/labbench).
` + "`make bench`" + ` runs Go's benchmarks: many hosts, large inventories, backups to S3, and what clients of a small cluster notice of each job.
`

// document returns docs/developers/benchmarks.md.
func document(all map[string]measured) string {
	var jobs []job
	var when, unmeasured []string
	names := map[string][]string{} // of the parts, by when
	for _, p := range parts {
		if m, ok := all[p.name]; ok {
			if p.name != lostPart && p.name != clientsPart { // these have their own tables
				jobs = append(jobs, m.Jobs...)
			}
			text := m.Date.Format("2 January 2006") + " on " + m.Machine
			when, names[text] = lists.AppendNew(when, text), append(names[text], p.name)
		} else {
			unmeasured = append(unmeasured, p.name)
		}
	}
	var b strings.Builder
	b.WriteString(method)
	for _, j := range jobs {
		writeTimes(&b, j)
	}
	for _, text := range when {
		fmt.Fprintf(&b, "\nMeasured on %s: %s.\n", text, strings.Join(names[text], ", "))
	}
	if len(unmeasured) > 0 {
		fmt.Fprintf(&b, "\nThese parts have no current figures: %s.\n", strings.Join(unmeasured, ", "))
	}
	writeReplacements(&b, jobs)
	writeLost(&b, all[lostPart].Jobs)
	writeClients(&b, all[clientsPart].Jobs)
	writeMemory(&b, jobs)
	return b.String() + again
}

func seconds(r round) float64 { return r.Seconds }
func noSpare(r round) float64 { return r.NoSpare }

func hasStalled(r round) bool { return r.Waited > 0 }

// withoutStalls leaves out the rounds in which etcd has stalled, unless it has in all. Chance would decide the ratio.
func withoutStalls(all []round) []round {
	if rest := slices.DeleteFunc(slices.Clone(all), hasStalled); len(rest) > 0 {
		return rest
	}
	return all
}

func writeTimes(b *strings.Builder, j job) {
	j.Etcdplay, j.ByHand = withoutStalls(j.Etcdplay), withoutStalls(j.ByHand)
	ours, theirs := median(j.Etcdplay, seconds), median(j.ByHand, seconds)
	if len(j.ByHand) == 0 {
		fmt.Fprintf(b, "| %s | %s | %.1f s | | | %s | | %d |\n", j.Title, j.Line, ours, describeBytes(j.Etcdplay), len(j.Etcdplay))
		return
	}
	rounds := fmt.Sprint(len(j.Etcdplay))
	if len(j.ByHand) != len(j.Etcdplay) {
		rounds += fmt.Sprint(" and ", len(j.ByHand))
	}
	fmt.Fprintf(b, "| [%s](../../%s/%s) | %s | %.1f s | %.1f s | %.2f × | %s | %s | %s |\n",
		j.Title, here, j.Script, j.Line, ours, theirs, ours/theirs, describeBytes(j.Etcdplay), describeBytes(j.ByHand), rounds)
	outage := func(r round) float64 { return r.Outage }
	ours, theirs = median(j.Etcdplay, outage), median(j.ByHand, outage)
	if theirs > 0 {
		fmt.Fprintf(b, "| the same, until the cluster serves | %s | %.1f s | %.1f s | %.2f × | | | %s |\n", j.Line, ours, theirs, ours/theirs, rounds)
	}
}

// describeBytes leaves out what is too little to take time.
func describeBytes(rounds []round) string {
	if mb := median(rounds, func(r round) float64 { return float64(r.Bytes) / 1e6 }); mb >= 5 {
		return fmt.Sprintf("%.0f MB", mb)
	}
	return ""
}

func writeReplacements(b *strings.Builder, jobs []job) {
	b.WriteString(`
## Replacing a member

A member that joins a cluster with a history can stall for seven seconds before it serves. etcdplay restarts the new learner to end
that stall, and the script waits. The table of times leaves out rounds with a stall, and this table shows how often they occur.
The time at risk is from the removal of the failed member until the new member votes and serves.

| link | tool | stalled | rounds | time | time at risk | longest time at risk |
|---|---|---|--:|--:|--:|--:|
`)
	for _, j := range jobs {
		if highest(j.Etcdplay, noSpare) > 0 {
			writeStalls(b, j.Line, "etcdplay", j.Etcdplay)
			writeStalls(b, j.Line, "script", j.ByHand)
		}
	}
}

// writeStalls writes a row for the rounds without a stall, and one for those with a stall, if there are any.
func writeStalls(b *strings.Builder, l line, tool string, all []round) {
	row := func(stalled string, leaveOut func(round) bool) {
		rounds := slices.DeleteFunc(slices.Clone(all), leaveOut)
		if len(rounds) > 0 {
			fmt.Fprintf(b, "| %s | %s | %s | %d of %d | %.1f s | %.1f s | %.1f s |\n",
				l, tool, stalled, len(rounds), len(all), median(rounds, seconds), median(rounds, noSpare), highest(rounds, noSpare))
		}
	}
	row("no", hasStalled)
	row("yes", func(r round) bool { return r.Waited == 0 })
}

func writeMemory(b *strings.Builder, jobs []job) {
	b.WriteString(`
## Memory

The highest sum of etcdplay's processes on one machine, without mapped files. The test restore of a snapshot runs an
etcd, which needs as much memory for its keys as a member does. A restore of a cluster that is down makes no test restore.

| job | link | operator's machine | a host | etcd of the test restore |
|---|---|--:|--:|--:|
`)
	for _, j := range jobs {
		var m memory
		for _, r := range j.Etcdplay {
			m = memory{max(m.Operator, r.Memory.Operator), max(m.Host, r.Memory.Host), max(m.Trial, r.Memory.Trial)}
		}
		if m.Operator > 0 {
			fmt.Fprintf(b, "| %s | %s | %d MB | %d MB | %d MB |\n", j.Title, j.Line, m.Operator, m.Host, m.Trial)
		}
	}
}

// median returns 0 if there are no rounds.
func median(rounds []round, of func(round) float64) float64 {
	n := len(rounds)
	if n == 0 {
		return 0
	}
	values := make([]float64, n)
	for i, r := range rounds {
		values[i] = of(r)
	}
	slices.Sort(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}

func highest(rounds []round, of func(round) float64) (most float64) {
	for _, r := range rounds {
		most = max(most, of(r))
	}
	return most
}
