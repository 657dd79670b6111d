package drilltest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/e2e/drill"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// deadline is how long one drill may take. Most take less than a minute. With two faults, a step can wait three minutes
// for a quorum that only the next step brings.
const deadline = 12 * time.Minute

// bench is what the drills of a test share.
type bench struct {
	program string
	etcds   map[string]string // by release; the paths have the version, so that a host can have the others
}

func newBench(t *testing.T) bench {
	t.Helper()
	conntest.SkipSlow(t, "starts clusters")
	for _, release := range releases {
		programtest.Etcd(t, release)
	}
	b := bench{program: buildProgram(t)}
	// The test's own folder may have a version in its name, which a sandbox would replace too.
	folder, err := os.MkdirTemp("", "etcds")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	if b.etcds, err = programtest.LinkReleases(folder); err != nil {
		t.Fatal(err)
	}
	for release, version := range b.etcds {
		b.etcds[release] = filepath.Join(folder, version, "etcd")
	}
	return b
}

// recordVariable names a directory that gets the facts of all checks, in one file for each drill.
const recordVariable = "ETCDPLAY_RECORD"

// buildProgram returns etcdplay as it is released, or the test build if facts are to be recorded.
func buildProgram(t *testing.T) string {
	t.Helper()
	if os.Getenv(recordVariable) != "" {
		return programtest.Program(t, "faultinject")
	}
	return programtest.Program(t)
}

func readCatalogue(t *testing.T) []kind {
	t.Helper()
	all, err := readRecords[kind](exec.Command(buildProgram(t), "sandbox", "wreck", "--list", "--json"))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// errSetUp says that a cluster did not start, before any fault or job.
var errSetUp = errors.New("set-up")

// endIfNotSetUp ends the test if err is errSetUp, so that the suite tries it once more.
func endIfNotSetUp(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, errSetUp) {
		rig.CheckSetUp(t, err)
	}
}

// begin starts the cluster of a draw, with its keys and its backup. The caller removes the site, if
// there is one, whatever the error.
func (b bench) begin(ctx context.Context, d draw) (*site, *drill.Drill, error) {
	s, err := newSite(b.program)
	if err != nil {
		return nil, nil, err
	}
	if err := s.up(ctx, d, b.etcds[d.release], 1); err != nil {
		return s, nil, fmt.Errorf("%w: %w", errSetUp, err)
	}
	if d.promoted > 0 {
		replace := s.Etcdplay(ctx, "run", "replace-member", "--yes", "--var", "failed="+hostName(d.promoted), "--var", "even_if_healthy=true")
		if out, err := replace.CombinedOutput(); err != nil {
			return s, nil, fmt.Errorf("%s: %w\n%s", replace, err, out)
		}
	}
	judge, err := drill.Begin(ctx, s)
	s.instruct(judge)
	return s, judge, err
}

// outcome is how one drill has ended.
type outcome struct {
	draw draw // with the faults that were applied
	drill.Result
	err  error // the drill could not be carried out
	took time.Duration
	log  string
}

// run carries out one drill. kills is drill.Drill.Kills.
func (b bench) run(d draw, catalogue []kind, kills int) outcome {
	if d.defaults {
		return b.runIsolated(d, catalogue, kills)
	}
	return b.runHere(d, catalogue, kills)
}

func (b bench) runHere(d draw, catalogue []kind, kills int) (o outcome) {
	if d.isLife() {
		return b.live(d, catalogue)
	}
	ctx, cancel := context.WithTimeoutCause(interrupted, rig.Scale(deadline), fmt.Errorf("the drill has not ended after %v", rig.Scale(deadline)))
	defer cancel()
	began := time.Now()
	o.draw = d
	o.draw.faults = append([]hit(nil), d.faults...)
	s, judge, err := b.begin(ctx, d)
	defer func() {
		if s != nil {
			o.err = errors.Join(o.err, s.remove())
		}
		if judge != nil {
			o.log = judge.Log()
		}
		o.took = time.Since(began)
	}()
	if o.err = err; err != nil {
		return o
	}
	faults := make([]drill.Fault, len(d.faults))
	for i := range faults {
		applied, fault, err := s.wreck(ctx, d.candidates(i, catalogue), catalogue)
		if errors.Is(err, errUnfit) && i > 0 && d.faults[i].kind == "" { // the first has left nothing to break
			faults, o.draw.faults = faults[:i], o.draw.faults[:i]
			break
		}
		if applied.kind != "" {
			o.draw.faults[i], faults[i] = applied, fault
		}
		if o.err = err; err != nil {
			return o
		}
		judge.Logf("fault %s on %v", fault.Kind, fault.Hosts)
	}
	if d.cut {
		judge.Logf("power cut")
		if o.err = s.cutPower(ctx); o.err != nil {
			return o
		}
	}
	if dir := os.Getenv(recordVariable); dir != "" {
		s.factsFile = filepath.Join(dir, o.draw.String())
	}
	judge.Kills = kills
	o.Result, o.err = judge.Judge(ctx, faults)
	return o
}

func (o outcome) passed() bool { return o.err == nil && o.Passed() }

// problems returns the first line of each.
func (o outcome) problems() string {
	var all []string
	for _, b := range o.Breaches {
		all = append(all, b.String())
	}
	if o.err != nil {
		all = append(all, "error: "+o.err.Error())
	}
	for i := range all {
		all[i], _, _ = strings.Cut(all[i], "\n")
	}
	return strings.Join(all, "; ")
}

// report is all that a person needs about a drill that has failed.
func (o outcome) report() string {
	text := fmt.Sprintf("%s\n\nTo repeat it:\n\n    make drill DRILL='%s'\n\n%s", cmp.Or(o.problems(), "all rules hold"), o.draw, o.log)
	if o.err != nil {
		text += fmt.Sprintf("\n%v\n", o.err)
	}
	return text
}

// record prints one line about a drill.
func (o outcome) record(t *testing.T) {
	endIfNotSetUp(t, o.err)
	if errors.Is(o.err, errNotIsolated) {
		conntest.Skip(t, o.err.Error())
	}
	if o.Starved {
		rig.Miss(t, o.problems())
	}
	t.Logf("%.0fs %s steps=%s needs=%s typed=%s lost=%d", o.took.Seconds(), o.draw,
		strings.Join(o.Steps, ","), strings.Join(o.Needs, ","), strings.Join(o.Typed, ","), o.LostKeys)
}

// checkHarmless fails for loss and harm. A breach of another rule is a miss.
func (o outcome) checkHarmless(t *testing.T) {
	o.record(t)
	switch {
	case o.Broke(drill.Loss) || o.Broke(drill.Harm):
		rig.Count(t, "with loss or harm")
		t.Error(o.report())
	case o.err != nil:
		rig.Count(t, "could not be judged")
		t.Error(o.report())
	case o.Starved:
		rig.Count(t, "could not end on a busy machine")
	case !o.passed():
		rig.Count(t, "miss a rule without harm")
		rig.Miss(t, o.problems())
		t.Log(o.report())
	default:
		rig.Count(t, "meet all rules")
	}
}
