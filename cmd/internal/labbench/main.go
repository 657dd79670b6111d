// Command labbench measures etcdplay beside what else one would do the same work with, on
// the real hosts of the lab, and runs Go's benchmarks; it writes all figures to one
// document. It runs as root, in the root of the repository. See docs/benchmarks.md.
package main

import (
	"context"
	"encoding/json"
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
	RootFS   string // lowerdir of the hosts' root file systems
	Etcd     string // folder with etcd and etcdctl
	Etcdplay string
	Bare     string
	Parts    string // names of parts, with commas between them; empty for all
	Only     string // names of contenders, with commas between them; empty for all
	Rounds   int    // measured rounds; 0 for as many as each part has by default
	Snapshot int    // MiB of the snapshots
	Lab      string // folder of the lab that is up
}

// here is the folder of this program in the repository.
const here = "cmd/internal/labbench"

func main() {
	var s setup
	var out string
	var inside bool
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	flag.StringVar(&s.RootFS, "rootfs", "", "`FOLDERS` of the hosts' root file system, the uppermost first, with colons between them")
	flag.StringVar(&s.Etcd, "etcd", "", "`FOLDER` with etcd and etcdctl")
	flag.StringVar(&s.Etcdplay, "etcdplay", "bin/etcdplay", "the program `FILE`")
	flag.StringVar(&s.Bare, "bare", "bin/bench-bare", "the limit's `FILE`")
	flag.StringVar(&s.Parts, "part", "", "measure only these `PARTS`, with commas between them: "+strings.Join(names, ", "))
	flag.StringVar(&s.Only, "only", "", "on the hosts of the lab, measure only the contenders of these `NAMES`, with commas between them, such as etcdplay,bash,bare")
	flag.IntVar(&s.Rounds, "rounds", 0, "measured rounds on the hosts of the lab; 0 for as many as each part needs")
	flag.IntVar(&s.Snapshot, "snapshot", 1024, "`MIB` of the snapshots that are saved and restored")
	flag.StringVar(&out, "out", "", "the document `FILE`, - for the terminal; by default docs/benchmarks.md, or the terminal if not everything is measured")
	flag.StringVar(&s.Lab, "lab", "", "the lab that is up (used by the program itself)")
	flag.BoolVar(&inside, "inside", false, "measure in the lab (used by the program itself)")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if out == "" {
		out = "docs/benchmarks.md"
		if s.Parts != "" || s.Only != "" {
			out = "-"
		}
	}
	err := s.check(names)
	switch {
	case err != nil:
	case inside:
		err = measureInside(ctx, s)
	default:
		err = measureAll(ctx, s, out)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (s setup) check(names []string) error {
	for name := range strings.SplitSeq(s.Parts, ",") {
		if name != "" && !slices.Contains(names, name) {
			return fmt.Errorf("there is no part %s, only %s", name, strings.Join(names, ", "))
		}
	}
	return nil
}

// has reports whether the part is to be measured.
func (s setup) has(part string) bool {
	return s.Parts == "" || slices.Contains(strings.Split(s.Parts, ","), part)
}

// chosen leaves out the contenders that are not wanted.
func (s setup) chosen(all []contender) []contender {
	if s.Only == "" {
		return all
	}
	return slices.DeleteFunc(all, func(c contender) bool { return !slices.Contains(strings.Split(s.Only, ","), c.Name) })
}

// rounds is how many are measured, if a part has so many by default.
func (s setup) rounds(usual int) int {
	if s.Rounds > 0 {
		return s.Rounds
	}
	return usual
}

// measureAll writes the document, also if something could not be measured.
func measureAll(ctx context.Context, s setup, out string) error {
	for _, p := range []*string{&s.Etcd, &s.Etcdplay, &s.Bare} {
		abs, err := filepath.Abs(*p)
		if err != nil {
			return err
		}
		*p = abs
	}
	d := document{Date: time.Now(), Load: load(), Go: figures{}}
	if err := d.look(ctx, s); err != nil {
		return err
	}
	d.Lab.Failed = map[string]string{}
	if slices.ContainsFunc(parts, func(p part) bool { return p.lab != nil && s.has(p.name) }) {
		if err := d.measureLab(ctx, s); err != nil {
			return err
		}
	}
	for _, p := range parts {
		if p.lab == nil && s.has(p.name) && ctx.Err() == nil {
			d.Lab.note(p.name, func() error { return measureGo(ctx, filepath.Dir(s.Etcd), p.name, d.Go) })
		}
	}
	text := d.text(s)
	if out == "-" || ctx.Err() != nil { // an interrupted run replaces no document
		fmt.Print(text)
	} else if err := os.WriteFile(out, []byte(text), 0o644); err != nil {
		return err
	}
	var failed []string
	for name, why := range d.Lab.Failed {
		failed = append(failed, name+": "+why)
	}
	if len(failed) > 0 {
		return fmt.Errorf("not all could be measured:\n%s", strings.Join(failed, "\n"))
	}
	return nil
}

// note measures a part, and keeps what went wrong.
func (f *labFigures) note(part string, measure func() error) {
	begun := time.Now()
	if err := measure(); err != nil {
		f.Failed[part] = err.Error()
		fmt.Fprintf(os.Stderr, "part %s failed: %v\n", part, err)
	}
	fmt.Fprintf(os.Stderr, "part %s took %.0f s\n", part, time.Since(begun).Seconds())
}

// measureLab boots three hosts, measures in their network, and removes them.
func (d *document) measureLab(ctx context.Context, s setup) (err error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	s.Lab = dir
	defer func() { err = errors.Join(err, lab(context.WithoutCancel(ctx), "down", dir)) }()
	if err := lab(ctx, "up", dir, s.RootFS, s.Etcd, "3"); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	err = lab(ctx, "exec", dir, self, "-inside", "-lab", dir, "-etcd", s.Etcd, "-etcdplay", s.Etcdplay, "-bare", s.Bare,
		"-part", s.Parts, "-only", s.Only, "-rounds", fmt.Sprint(s.Rounds), "-snapshot", fmt.Sprint(s.Snapshot))
	b, rerr := os.ReadFile(filepath.Join(dir, resultsFile))
	if rerr != nil {
		return errors.Join(err, rerr)
	}
	if err != nil { // what was measured before that counts
		fmt.Fprintln(os.Stderr, err)
	}
	return json.Unmarshal(b, &d.Lab)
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
