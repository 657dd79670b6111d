package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// document is docs/benchmarks.md.
type document struct {
	Date     time.Time
	Load     string
	Machine  string
	Versions []string
	Lab      labFigures
	Go       figures
}

// part is a section of the document. It is measured on the hosts of the lab, or by those
// of goBenchmarks that name it.
type part struct {
	name, title string
	lab         func(context.Context, *cluster, setup, *labFigures) error
	text        func(*document, *strings.Builder)
}

var parts = []part{
	{"replace", "Replacing a failed member", func(ctx context.Context, c *cluster, s setup, f *labFigures) (err error) {
		f.Replace, err = c.measureReplacement(ctx, s)
		return err
	}, (*document).replacement},
	{"weekly", "Restarting and checking", func(ctx context.Context, c *cluster, s setup, f *labFigures) (err error) {
		f.Weekly, err = c.measureWeekly(ctx, s)
		return err
	}, (*document).weekly},
	{"snapshot", "Snapshots", func(ctx context.Context, c *cluster, s setup, f *labFigures) (err error) {
		f.Snapshots, err = c.measureSnapshot(ctx, s)
		return err
	}, (*document).snapshots},
	{"restore", "Restoring a whole cluster", func(ctx context.Context, c *cluster, s setup, f *labFigures) (err error) {
		f.Whole, err = c.measureWhole(ctx, s)
		return err
	}, (*document).whole},
	{"upgrade", "Upgrading a cluster", func(ctx context.Context, c *cluster, s setup, f *labFigures) (err error) {
		f.Upgrades, err = c.measureUpgrade(ctx, s)
		return err
	}, (*document).upgrade},
	{"upkeep", "Clients during upkeep", nil, (*document).upkeep},
	{"backup", "Backups", nil, (*document).backup},
	{"hosts", "Many hosts", nil, (*document).fanOut},
	{"upload", "A large file", nil, (*document).upload},
	{"program", "The program itself", nil, (*document).program},
	{"growth", "Large inventories, loops and histories", nil, (*document).growth},
}

// look writes down the machine and the versions of what is compared.
func (d *document) look(ctx context.Context, s setup) error {
	model := "unknown processor"
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(info)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			model = strings.TrimSpace(value)
			break
		}
	}
	d.Machine = fmt.Sprintf("%d processors (%s), %s/%s", runtime.NumCPU(), model, runtime.GOOS, runtime.GOARCH)
	for _, v := range [][]string{
		{s.Etcdplay, "version"},
		{filepath.Join(s.Etcd, "etcd"), "--version"},
		{"ansible", "--version"},
		{"ssh", "-V"},
		{"systemd-nspawn", "--version"},
		{"go", "version"},
	} {
		out, err := exec.CommandContext(ctx, v[0], v[1:]...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s: %w", v[0], err)
		}
		first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
		d.Versions = append(d.Versions, first)
	}
	return nil
}

func (d *document) text(s setup) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Benchmarks\n\n`make bench-lab` measured this and wrote it, on %s, on %s; load %s.\n\n", d.Date.UTC().Format("2 January 2006"), d.Machine, d.Load)
	fmt.Fprintf(&b, "Versions: %s.\n\n", strings.Join(d.Versions, "; "))
	b.WriteString(howMeasured)
	for _, p := range parts {
		if !s.has(p.name) {
			continue
		}
		fmt.Fprintf(&b, "## %s\n\n", p.title)
		if why := d.Lab.Failed[p.name]; why != "" {
			fmt.Fprintf(&b, "**Not measured completely**: %s\n\n", brief(why))
		}
		p.text(d, &b)
	}
	b.WriteString(rerun)
	return strings.ReplaceAll(b.String(), "NaN", "–") // what was not measured
}

// brief is an error on one line of the document; all of it was printed when it happened.
func brief(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if r := []rune(s); len(r) > 300 {
		s = string(r[:300]) + "…"
	}
	return s
}

// load is how busy the machine was with other things before the measurement.
func load() string {
	b, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	words := strings.Fields(string(b))
	text := strings.Join(words[:3], ", ") + " before it"
	// The kernel's number is 20 less the niceness.
	if p, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0); err == nil && p != 20 {
		text += fmt.Sprintf(", with niceness %d for what was measured, as the machine had other work", 20-p)
	}
	return text
}

const howMeasured = `On the hosts of the lab, all take turns in changing order, each from the same state,
after one round that is not counted. Start of the program and connecting are included.

`

// fastest and slowest are NaN if nothing was measured.
func (c contender) fastest() float64 {
	return append(slices.Sorted(slices.Values(c.Seconds)), math.NaN())[0]
}

func (c contender) slowest() float64 {
	if len(c.Seconds) == 0 {
		return math.NaN()
	}
	return slices.Max(c.Seconds)
}

// times is a table of contenders.
func times(b *strings.Builder, format string, all []contender) {
	b.WriteString("| | median | fastest | slowest | rounds |\n|---|--:|--:|--:|--:|\n")
	for _, c := range all {
		fmt.Fprintf(b, "| %s | "+format+" | "+format+" | "+format+" | %d |\n", c.Title, c.median(), c.fastest(), c.slowest(), len(c.Seconds))
	}
	exceptions(b, all)
}

// exceptions names rounds that do not count.
func exceptions(b *strings.Builder, all []contender) {
	b.WriteString("\n")
	for _, c := range all {
		if n := len(c.Apart); n > 0 {
			fmt.Fprintf(b, "Not counted, since etcd waited: %d of %s.\n\n", n, c.Title)
		}
		if n := len(c.Failed); n > 0 {
			fmt.Fprintf(b, "**Failed** rounds of %s: %d, the first with: %s\n\n", c.Title, n, brief(c.Failed[0]))
		}
	}
}

func (d *document) fanOut(b *strings.Builder) {
	b.WriteString(`Connect, look at one file and write a small one, on so many hosts, 32 at a time,
against SSH servers in one other process; beside it a bare loop over
golang.org/x/crypto/ssh that writes as carefully. The hosts' shells run on the
same machine and take most of the time of both. The memory is with all
connections open, etcdplay's half of each.

| hosts | etcdplay, a host | bare loop, a host | ratio | memory a host |
|--:|--:|--:|--:|--:|
`)
	for _, n := range []string{"10", "100", "1000"} {
		name := "FanOut/" + n
		ratio, memory := d.Go.of(name, "x-bare"), d.Go.of(name, "KB/host")
		fmt.Fprintf(b, "| %s | %.1f ms | %.1f ms | %.2f × | %.0f KB |\n",
			n, d.Go.of(name, "µs/host")/1000, d.Go.of(name, "bare-µs/host")/1000, ratio, memory)
	}
	b.WriteString("\n")
}

func (d *document) upload(b *strings.Builder) {
	fmt.Fprintf(b, `1 GiB of random bytes to a genuine sshd on loopback: %.0f MB/s, with size and
SHA-256 checked on the host and synced. scp, synced after: %.0f MB/s.

`, d.Go.of("Upload", "MB/s"), d.Go.of("Upload", "scp-MB/s"))
}

func (d *document) program(b *strings.Builder) {
	version, empty := d.Go.of("Command/version", "ns/op")/1e6, d.Go.of("Command/version", "x-empty")
	b.WriteString("| | measured |\n|---|--:|\n")
	row := func(what, format string, value float64) {
		fmt.Fprintf(b, "| %s | "+format+" |\n", what, value)
	}
	row("`etcdplay version` beside an empty Go program", "%.2f ×", empty)
	row("`etcdplay version`", "%.1f ms", version)
	row("`etcdplay validate replace-member`", "%.1f ms", d.Go.of("Command/validate", "ns/op")/1e6)
	row("load, check, bind and plan 10,000 tasks", "%.2f s", d.Go.of("Plan/tasks=10000", "ns/op")/1e9)
	row("engine's cost of a task, two records on disk included", "%.1f ms", d.Go.of("Task", "ns/op")/1e6)
	row("size of the binary", "%.1f MB", d.Go.of("Command/version", "MB-binary"))
	row("memory of replace-member in a sandbox at its highest", "%.0f MB", d.Go.of("Replace", "MB-peak"))
	b.WriteString("\n")
}

func (d *document) growth(b *strings.Builder) {
	b.WriteString(`What a user waits for if there is ten times as much of something: clusters in the
inventory, rounds of loops that use each other's results, runs in the history.

| | time | beside a tenth of it |
|---|--:|--:|
`)
	found := regexp.MustCompile(`^Growth/(\w+)=(\d+)$`)
	type size struct {
		what string
		n    int
	}
	costs := map[size]float64{}
	var sizes []size
	for name := range d.Go {
		if m := found.FindStringSubmatch(name); m != nil {
			s := size{what: m[1]}
			fmt.Sscan(m[2], &s.n) // the expression leaves nothing that could fail
			costs[s], sizes = d.Go.of(name, "ns/op"), append(sizes, s)
		}
	}
	slices.SortFunc(sizes, func(a, b size) int {
		return cmp.Or(strings.Compare(a.what, b.what), a.n-b.n)
	})
	for _, s := range sizes {
		fmt.Fprintf(b, "| %d %s | %.1f ms | ", s.n, s.what, costs[s]/1e6)
		if tenth, ok := costs[size{s.what, s.n / 10}]; ok {
			fmt.Fprintf(b, "%.2f × |\n", costs[s]/tenth)
		} else {
			b.WriteString("|\n")
		}
	}
	b.WriteString("\n")
}

const rerun = "## Again\n\n" +
	"    make bench-lab\n\n" +
	"as root on Linux, with ansible-core, mmdebstrap and systemd-container installed;\n" +
	"it takes about twenty-five minutes. `make bench-lab FLAGS='-part replace'` measures one part\n" +
	"and prints it; `bin/bench-lab -help` lists the parts. `LAB_ETCD=3.5` chooses another etcd. The programs that\n" +
	"are compared lie in [cmd/internal/labbench](../cmd/internal/labbench). It removes\n" +
	"everything that it made but what is cached for the next time.\n"
