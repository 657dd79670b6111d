// Command suite is make quick, make test, make test-all and make explore. It knows which tests belong to which
// subject and what tools they need, and nothing of what they test.
//
// The unit tests are those that run with -short and without tools. Each test or subtest that is skipped
// then is a case, so a new one cannot be forgotten. make test-all runs a fixed list of the cases with fixed seeds,
// make test a sample of that list, and make explore draws other cases and seeds. Begin reading with suite.run and
// subjects.go.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/sample"
)

// The tiers, by their targets in the Makefile.
const (
	quick   = "quick"
	test    = "test"
	testAll = "test-all"
	explore = "explore"
)

type suite struct {
	selection
	tier        string
	seed        string        // decides the sample, or what is explored
	givenSeed   string        // replaces that seed, and fixedSeed
	duration    time.Duration // of make explore
	overrides   []string      // variables of the environment that change what a case does
	jobs        int
	root, cache string
	programs    string // the folder of those that the tests share
	digests     digests
	edited      sync.Map  // the folders of the packages whose results are no longer kept
	missing     sync.Map  // the tools that could not be made
	out         io.Writer // safe for concurrent use
}

func main() {
	s := &suite{out: os.Stdout}
	only := flag.String("only", "", "subjects, and tests as PACKAGE/TEST")
	flag.StringVar(&s.givenSeed, "seed", "", "instead of that of the commit, and those of the fixed list")
	flag.DurationVar(&s.duration, "for", 30*time.Minute, "how long to explore")
	// Most cases wait for etcd. With more at once, its timers suffer.
	flag.IntVar(&s.jobs, "jobs", 2*runtime.NumCPU(), "cases at a time")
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
	subjects, ok := map[string][]string{quick: {units}, test: usual, testAll: listSubjects(), explore: explored}[s.tier]
	if !ok || s.jobs < 1 || (s.tier == explore && s.duration <= 0) {
		return errors.New("usage: make quick|test|test-all|explore [ONLY=…] [SEED=…] [JOBS=1 or more] [MINUTES=more than 0]")
	}
	if s.selection, err = parseSelection(only); err != nil {
		return err
	}
	if s.subjects == nil && s.names == nil {
		s.subjects = subjects
	}
	s.givenSeed = cmp.Or(s.givenSeed, os.Getenv("ETCDPLAY_SEED"))
	switch {
	case s.givenSeed != "":
		s.seed = s.givenSeed
	case s.tier == testAll:
		s.seed = fixedSeed
	case s.tier == explore:
		s.seed = fmt.Sprint(rand.N(1_000_000))
	default:
		s.seed = sample.Seed()
	}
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
	switch {
	case s.tier == quick:
	case count(results, failed) > 0: // the list of cases may be incomplete
	case s.tier == explore:
		results, err = s.explore(ctx, cases)
	default:
		results, err = s.runListed(ctx, cases, results)
	}
	if err != nil {
		return err
	}
	s.printReport(results, time.Since(begun))
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted; make test-all goes on where it was")
	case count(results, failed) > 0:
		return errors.New("tests have failed")
	case count(results, noSetUp) > 0:
		return errors.New("the set-up of some cases has failed twice, so they have tested nothing")
	case count(results, "") > 0 && s.tier != explore:
		return errors.New("some cases were not run, since a tool could not be made: see above")
	case len(results) == 0:
		return errors.New("ONLY names no test")
	}
	return nil
}

// runListed runs the fixed list or its sample, and adds to the results of the unit tests.
func (s *suite) runListed(ctx context.Context, cases []testCase, results []result) ([]result, error) {
	cases, err := s.chooseCases(cases, results)
	if err != nil {
		return nil, err
	}
	if s.tier == testAll { // it runs the unit tests without -short, as cases
		results, cases = s.splitKept(cases)
	}
	fmt.Fprintf(s.out, "\n%d cases to run, with seed %s.\n", len(cases), s.seed)
	if err := s.prepare(ctx, cases); err != nil {
		return nil, err
	}
	return append(results, s.runCases(ctx, slices.Values(cases))...), nil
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
