// Command labbench measures etcdplay beside scripts that do the same work, on the real hosts of the
// lab, and writes docs/developers/benchmarks.md. It runs as root, in the root of the repository.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// setup is what is measured, with what.
type setup struct {
	RootFS    string // of the hosts
	Etcd      string // folder with etcd, etcdctl and etcdutl
	Etcdplay  string
	Parts     string // names of parts, with commas between them; empty for all
	Rounds    int    // 0 for as many as each job has by default
	MB        int    // size of the database
	ClientsMB int    // the same in the part clients
	OutageMB  int    // the same in the parts compare, recover and from-backup
	Jobs      string // names of that part's jobs, like Parts
	Cache     string // its cacheState; empty for both
	Logs      string // folder for the output of its commands; empty for none
	Results   string // file with the figures of all parts
	Document  string
	Lab       string // folder of the lab that is up
}

// here is the folder of this program in the repository.
const here = "cmd/internal/dev/labbench"

// part is what can be measured alone.
type part struct {
	name    string
	measure func(*cluster, context.Context, setup) ([]job, error)
}

// parts are in the order of the document.
var parts = []part{
	{"replace", (*cluster).measureReplace},
	{"replace-far", (*cluster).measureReplaceFar},
	{lostPart, (*cluster).measureLost},
	{"weekly", (*cluster).measureWeekly},
	{"restore", (*cluster).measureRestore},
	{"random", (*cluster).measureRandom},
	{"large", (*cluster).measureLarge},
	{"compare", (*cluster).measureCompare},
	{"recover", (*cluster).measureRecover},
	{"from-backup", (*cluster).measureFromBackup},
	{"save", (*cluster).measureSave},
	{clientsPart, (*cluster).measureClients},
	{"upgrade", (*cluster).measureUpgrade},
}

func main() {
	var s setup
	flag.StringVar(&s.RootFS, "rootfs", "", "`FOLDER` of the hosts' root file system")
	flag.StringVar(&s.Etcd, "etcd", "", "`FOLDER` with etcd, etcdctl and etcdutl")
	flag.StringVar(&s.Etcdplay, "etcdplay", "bin/etcdplay", "the program `FILE`")
	flag.StringVar(&s.Parts, "part", "", "measure only these `PARTS`, with commas between them: "+strings.Join(partNames(), ", ")+"; none only writes the document")
	flag.IntVar(&s.Rounds, "rounds", 0, "rounds of each job; 0 for as many as it needs")
	flag.IntVar(&s.MB, "mb", 500, "size of the database in `MB`; the part random takes two fifths of it, and large also ten times as much")
	flag.IntVar(&s.ClientsMB, "clients-mb", 2200, "size of the database in the part clients, in `MB`")
	flag.IntVar(&s.OutageMB, "outage-mb", 2000, "size of the database in the parts compare, recover and from-backup, in `MB`")
	flag.StringVar(&s.Jobs, "job", "", "in the part clients, measure only these `JOBS`; the others keep their rows: "+strings.Join(listClientJobNames(), ", "))
	flag.StringVar(&s.Cache, "cache", "", "in the part clients, measure only with the databases in this `STATE`: cached or evicted")
	flag.StringVar(&s.Logs, "logs", "", "keep the output of commands in `FOLDER`; in the part clients with times, and with what clients noticed")
	flag.StringVar(&s.Results, "results", here+"/results.json", "`FILE` that keeps the figures of each part until it is measured again")
	flag.StringVar(&s.Document, "out", "docs/developers/benchmarks.md", "the document `FILE`")
	flag.StringVar(&s.Lab, "lab", "", "the lab that is up (used by the program itself)")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	run := measureInLab
	if s.Lab != "" {
		run = measureParts
	}
	if err := run(ctx, s); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func partNames() (names []string) {
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// has reports whether the part is to be measured.
func (s setup) has(part string) bool { return isChosen(s.Parts, part) }

// isChosen reports whether a flag has the name between its commas, or is empty.
func isChosen(names, name string) bool {
	return names == "" || slices.Contains(strings.Split(names, ","), name)
}

// rounds is how many are measured, if a job has so many by default.
func (s setup) rounds(usual int) int { return cmp.Or(s.Rounds, usual) }

func (s setup) countHosts() int {
	if s.has(lostPart) {
		return spare
	}
	return 3
}

// measureInLab boots the hosts, runs this program again in their network, and removes them.
func measureInLab(ctx context.Context, s setup) (err error) {
	if s.Parts == "none" {
		return s.record("", measured{})
	}
	for name := range strings.SplitSeq(s.Parts, ",") {
		if name != "" && !slices.Contains(partNames(), name) {
			return fmt.Errorf("there is no part %s, only %s", name, strings.Join(partNames(), ", "))
		}
	}
	if err := s.checkClientFlags(); err != nil {
		return err
	}
	if s.RootFS == "" || s.Etcd == "" {
		return errors.New("-rootfs and -etcd are required; make bench-lab sets them")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	for _, p := range []*string{&s.RootFS, &s.Etcd, &s.Etcdplay} {
		if *p, err = filepath.Abs(*p); err != nil {
			return err
		}
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lab(context.WithoutCancel(ctx), "down", dir)) }()
	if err := lab(ctx, "up", dir, s.RootFS, s.Etcd, fmt.Sprint(s.countHosts())); err != nil {
		return err
	}
	return lab(ctx, slices.Concat([]string{"exec", dir, self}, os.Args[1:], []string{"-lab", dir, "-etcd", s.Etcd, "-etcdplay", s.Etcdplay})...)
}

// measureParts measures part after part, and records each one. One that fails keeps its earlier figures.
func measureParts(ctx context.Context, s setup) error {
	c, err := connect(s)
	if err != nil {
		return err
	}
	defer c.close()
	if err := writeInventory(s, "inventory.hcl", memberSettings, `, "http://0.0.0.0:4001"`); err != nil {
		return err
	}
	machine, err := describeMachine(ctx, s)
	if err != nil {
		return err
	}
	var failed []error
	for _, p := range parts {
		if !s.has(p.name) || ctx.Err() != nil {
			continue
		}
		m := measured{Date: time.Now().UTC().Truncate(time.Second), Machine: machine}
		m.Jobs, err = p.measure(c, ctx, s)
		hasRows := p.name == clientsPart && len(m.Jobs) > 0 // they say what has failed
		if err == nil || hasRows {
			err = errors.Join(err, s.record(p.name, m))
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("part %s: %w", p.name, err))
		}
		fmt.Fprintf(os.Stderr, "part %s took %.0f s; failed: %t\n", p.name, time.Since(m.Date).Seconds(), err != nil)
	}
	return errors.Join(append(failed, ctx.Err())...)
}

func lab(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "testdata/lab/lab.sh", args...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	// What interrupts this program and its children must not keep the lab from being removed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: args[0] == "down"}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("lab.sh %s: %w", args[0], err)
	}
	return nil
}
