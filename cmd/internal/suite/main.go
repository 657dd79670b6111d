// Command suite is make quick, make test and make test-all. It knows which tests belong to which subject and
// what tools they need, and nothing of what they test.
//
// The unit tests are those that run with -short and without tools. Each test or subtest that is skipped
// then is a case. So there is no list of cases from which a new one could be missing. make test draws a
// sample of the cases, and make test-all takes all. Begin reading with suite.run and subjects.go.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/sample"
)

// The tiers, by their targets in the Makefile.
const (
	quick   = "quick"
	test    = "test"
	testAll = "test-all"
)

type suite struct {
	selection
	tier            string
	seed, givenSeed string
	overrides       []string // variables of the environment that change what a case does
	jobs            int
	root, cache     string
	programs        string // the folder of those that the tests share
	digests         digests
	isEdited        atomic.Bool // the files have had other digests since
	missing         sync.Map    // the tools that could not be made
	out             io.Writer   // safe for concurrent use
}

func main() {
	s := &suite{out: os.Stdout}
	only := flag.String("only", "", "subjects, and tests as PACKAGE/TEST")
	flag.StringVar(&s.givenSeed, "seed", "", "instead of that of the commit")
	// Most cases wait for etcd. With more at once, its timers suffer.
	flag.IntVar(&s.jobs, "jobs", 3*runtime.NumCPU(), "cases at a time")
	flag.Parse()
	s.tier = flag.Arg(0)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := s.open(".", *only)
	if err == nil {
		err = s.run(ctx)
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (s *suite) open(root, only string) (err error) {
	subjects, ok := map[string][]string{quick: {units}, test: usual, testAll: listSubjects()}[s.tier]
	if !ok || s.jobs < 1 {
		return errors.New("usage: make quick|test|test-all [ONLY=…] [SEED=…] [JOBS=1 or more]")
	}
	if s.selection, err = parseSelection(only); err != nil {
		return err
	}
	if s.subjects == nil && s.names == nil {
		s.subjects = subjects
	}
	s.givenSeed = cmp.Or(s.givenSeed, os.Getenv("ETCDPLAY_SEED"))
	s.seed = cmp.Or(s.givenSeed, sample.Seed())
	for _, name := range []string{"ETCDPLAY_KILLS", "ETCDPLAY_SCRIPT_ETCD"} {
		if value := os.Getenv(name); value != "" {
			s.overrides = append(s.overrides, name+"="+value)
		}
	}
	if s.root, err = filepath.Abs(root); err != nil {
		return err
	}
	if s.cache, err = os.UserCacheDir(); err != nil {
		return err
	}
	s.cache = filepath.Join(s.cache, "etcdplay-tests")
	s.digests, err = readDigests(os.DirFS(s.root))
	s.programs = filepath.Join(s.cache, "programs", s.digests.program)
	return err
}

func (s *suite) run(ctx context.Context) error {
	begun := time.Now()
	removeOld(filepath.Dir(s.programs), 24*time.Hour)
	removeOld(filepath.Dir(s.findResults()), 30*24*time.Hour)
	if err := s.buildProgram("plain"); err != nil {
		return err
	}
	results, cases, err := s.runUnits(ctx)
	if err != nil {
		return err
	}
	if s.tier != quick && count(results, failed) == 0 { // else the list of cases may not be whole
		if cases, err = s.chooseCases(cases, results); err != nil {
			return err
		}
		if s.tier == testAll { // it runs the unit tests without -short, as cases
			results, cases = s.splitKept(cases)
		}
		fmt.Fprintf(s.out, "\n%d cases to run, with seed %s.\n", len(cases), s.seed)
		if err := s.prepare(ctx, cases); err != nil {
			return err
		}
		results = append(results, s.runCases(ctx, cases)...)
	}
	failMisses(results)
	switch s.printReport(results, time.Since(begun)); {
	case ctx.Err() != nil:
		return errors.New("interrupted; make test-all goes on where it was")
	case count(results, failed) > 0:
		return errors.New("tests have failed")
	case count(results, "") > 0:
		return errors.New("some cases were not run, since a tool could not be made: see above")
	case len(results) == 0:
		return errors.New("ONLY names no test")
	}
	return nil
}

// chooseCases returns those that are to run. What ONLY names has to exist, among them or the unit tests.
func (s *suite) chooseCases(cases []testCase, ran []result) ([]testCase, error) {
	for i := range groups {
		if groups[i].target != "" {
			cases = append(cases, testCase{group: &groups[i]})
		}
	}
	chosen := s.choose(cases, s.seed, s.tier == testAll)
	known := slices.Clone(chosen)
	for _, r := range ran {
		known = append(known, r.testCase)
	}
	for _, name := range s.names {
		if !slices.ContainsFunc(known, func(c testCase) bool { return hasPrefix(c.name(), name) }) {
			return nil, fmt.Errorf("ONLY: no case begins with %s; make quick lists all in %s", name, listFile)
		}
	}
	for _, subject := range s.subjects {
		if !slices.ContainsFunc(known, func(c testCase) bool { return c.subject == subject }) {
			return nil, fmt.Errorf("ONLY: %[1]s has no sample; use make test-all ONLY=%[1]s", subject)
		}
	}
	return chosen, nil
}
