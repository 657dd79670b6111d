package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// schedule is what a run with MINUTES adds. It is zero for other runs.
type schedule struct {
	lastStart time.Time
	save      func(result) error
}

func (d schedule) isOver() bool { return !d.lastStart.IsZero() && time.Now().After(d.lastStart) }

// runCases runs each case as a process, several at a time, until ctx ends. A case has no outcome if it lacks a
// tool, or if it was stopped.
func (s *suite) runCases(ctx context.Context, cases iter.Seq[testCase], due schedule) []result {
	var results []result
	var collecting sync.Mutex
	collect := func(r result) {
		collecting.Lock()
		defer collecting.Unlock()
		results = append(results, r)
		s.reportResult(r, due)
	}
	var running sync.WaitGroup
	var computing sync.Mutex // one case at a time runs beside the others
	jobs := semaphore.NewWeighted(int64(s.jobs))
	for c := range cases {
		if !s.isPrepared(ctx, c) && c.group != unitTests { // which start few clusters, and each need a build
			running.Wait()
		}
		if due.isOver() || ctx.Err() != nil {
			break
		}
		if err := s.prepare(ctx, []testCase{c}); err != nil && ctx.Err() == nil {
			collect(result{testCase: c, Outcome: failed, Output: fmt.Sprintln(err), Repeat: s.formatRepeat(c)})
			continue
		}
		if s.lacksTool(c) {
			collect(result{testCase: c})
			continue
		}
		weight := int64(s.countJobs(c))
		if c.weight == beside {
			weight = 0
		}
		if jobs.Acquire(ctx, weight) != nil {
			break
		}
		running.Go(func() {
			defer jobs.Release(weight)
			if c.weight == beside {
				computing.Lock()
				defer computing.Unlock()
			}
			if !due.isOver() {
				collect(s.runWithRetry(ctx, c))
			}
		})
	}
	running.Wait()
	return results
}

func (s *suite) countJobs(c testCase) int { return min(max(c.weight, 1), s.jobs) }

// reportResult saves and prints the result of a case that has ended.
func (s *suite) reportResult(r result, due schedule) {
	if r.Outcome == "" {
		return
	}
	if due.save != nil {
		if err := due.save(r); err != nil {
			fmt.Fprintf(s.out, "The next result is not recorded: %v\n", err)
		}
	}
	s.printResult(r)
}

// runWithRetry repeats a case whose set-up has failed, once.
func (s *suite) runWithRetry(ctx context.Context, c testCase) result {
	r := s.runCase(ctx, c)
	if r.Outcome == noSetUp && ctx.Err() == nil {
		s.printResult(r)
		r = s.runCase(ctx, c)
		r.IsSecondTry = true
	}
	if ctx.Err() != nil {
		return result{testCase: c, Took: r.Took, Repeat: r.Repeat}
	}
	return r
}

func (s *suite) runCase(ctx context.Context, c testCase) result {
	begun := time.Now()
	out, err := s.runProcess(ctx, c)
	r := result{testCase: c, Outcome: judgeOutput(c.test, out), Took: time.Since(begun), Output: out, Repeat: s.formatRepeat(c)}
	if err != nil {
		r.Outcome, r.Output = judgeFailure(out), fmt.Sprintln(out, err)
	}
	return r
}

// findSeed returns the seed with which a case runs.
func (s *suite) findSeed(c testCase) string { return cmp.Or(c.seed, s.givenSeed, fixedSeed) }

// runProcess returns what a case prints. The case has a temporary folder of its own, of which nothing stays.
func (s *suite) runProcess(ctx context.Context, c testCase) (out string, err error) {
	tmp, err := os.MkdirTemp("", "t") // short, since sockets are made in it
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, s.cleanUp(tmp)) }()
	if err := os.Chmod(tmp, 0o755); err != nil { // some tests become another user
		return "", err
	}
	log, err := os.Create(filepath.Join(tmp, "output")) // a pipe would stay open while a sandbox is left
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd := s.command(ctx, "make", "--no-print-directory", c.target)
	if c.target == "" {
		limit := rig.Scale(cmp.Or(c.limit, usualLimit))
		if os.Getenv("ETCDPLAY_KILLS") != "" {
			limit = 0
		}
		cmd = s.command(ctx, s.findBinary(c.dir), "-test.v", "-test.timeout="+limit.String(),
			"-test.run="+formatPattern(c.test), "-test.skip="+formatPattern(c.except...))
	}
	if c.weight == beside {
		cmd = s.command(ctx, "nice", cmd.Args...)
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join(s.root, c.dir), log, log
	cmd.Env = append(append(cmd.Env, s.listVariables(c)...), "TMPDIR="+tmp)
	if err = cmd.Run(); cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // mostly nothing is left
	}
	text, readErr := os.ReadFile(log.Name())
	return string(text), errors.Join(err, readErr)
}

// cleanUp brings down the sandboxes and labs of a test that had no time for it, and removes its folder.
func (s *suite) cleanUp(tmp string) error {
	var left []*exec.Cmd
	_ = filepath.WalkDir(tmp, func(file string, e fs.DirEntry, err error) error { // it goes on after errors
		if err != nil {
			return nil
		}
		if e.Name() == "sandbox.json" {
			left = append(left, exec.Command(filepath.Join(s.programs, "plain", "etcdplay"), "sandbox", "down", "--dir", filepath.Dir(file)))
		} else if lab, err := os.Readlink(file); err == nil && e.Name() == "lab-that-is-up" {
			left = append(left, exec.Command(filepath.Join(s.root, "testdata", "lab", "lab.sh"), "down", lab))
		}
		return nil
	})
	for _, cmd := range left {
		_ = cmd.Run() // it may be down already
	}
	return os.RemoveAll(tmp)
}

// formatPattern returns what -run or -skip need for exactly these tests.
func formatPattern(tests ...string) string {
	var each []string
	for _, test := range tests {
		if test != "" {
			each = append(each, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
		}
	}
	return strings.Join(each, "|")
}

// formatRepeat returns the command that runs a case again, with the same choices.
func (s *suite) formatRepeat(c testCase) string {
	command := "make test-all ONLY=" + shellword.Quote(c.name())
	if seed := s.findSeed(c); seed != fixedSeed {
		command += " SEED=" + seed
	}
	return strings.Join(append([]string{command}, s.overrides...), " ")
}
