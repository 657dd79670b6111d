// Package resumetest generates playbooks, stops their runs, and checks that each run can be resumed or aborted.
// It uses only the command line, and must not know the format of a run journal.
package resumetest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

// TestGenerated stops runs from within their commands and requests, so it needs no special build.
func TestGenerated(t *testing.T) {
	trySeeds(t, 12, runIntoKill, runIntoFailure, runIntoSeveralFaults, runIntoKill, runIntoTypo, runIntoFailure)
}

// TestKillPoints kills runs at the engine's own kill points: around every change, and within writes to the run journal.
func TestKillPoints(t *testing.T) {
	conntest.SkipSlow(t, "needs a build with kill points")
	trySeeds(t, 200, runIntoKillPoint)
}

// incident runs the playbook until it stops, and returns the flags that its resume or abort needs.
type incident func(*operator) (flags []string)

// trySeeds generates a playbook for each of count consecutive seeds. The incidents take turns. Each happens
// twice at the same point: one run is resumed, and the other is aborted.
func trySeeds(t *testing.T, count int, incidents ...incident) {
	count, err := strconv.Atoi(cmp.Or(os.Getenv("ETCDPLAY_PLAYBOOKS"), strconv.Itoa(count)))
	if err != nil || count < 1 {
		t.Fatal("ETCDPLAY_PLAYBOOKS must be a positive number")
	}
	first, err := strconv.ParseUint(sample.Seed(), 10, 64)
	if err != nil {
		first = sample.Hash(sample.Seed())
	}
	s, test := newSite(t), t.Name()
	for i := range uint64(count) {
		seed := first + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, sample.Hash(seed)))
			o := &operator{t: t, site: s, random: random, playbook: generate(s, random)}
			defer func() {
				if t.Failed() {
					t.Logf("\n%s\nTo repeat: ETCDPLAY_SLOW=%s ETCDPLAY_SEED=%d ETCDPLAY_PLAYBOOKS=1 go test ./cmd/internal/e2e/resumetest -run %s",
						o.describe(), os.Getenv("ETCDPLAY_SLOW"), seed, test)
				}
			}()
			runUninterrupted(o)
			for _, finish := range []func(*operator, []string){finishByResume, finishByAbort} {
				s.install(t, o.playbook)
				o.random, o.answers = rand.New(rand.NewPCG(sample.Hash(seed), seed)), nil
				o.transcript.Reset()
				flags := incidents[seed%uint64(len(incidents))](o)
				if o.random.IntN(3) > 0 {
					o.rotateSecrets()
				}
				finish(o, flags)
				o.succeed("report", "--html", "state/report.html")
				if t.Failed() {
					break
				}
			}
		})
	}
}

func runUninterrupted(o *operator) {
	o.site.install(o.t, o.playbook)
	if end := o.run("ETCDPLAY_KILL_COUNT=control/points"); end.code != 0 {
		o.t.Fatalf("the uninterrupted run exited with code %d", end.code)
	}
	o.want = o.readResult()
	o.gates = o.readTrace()
	o.points = o.site.readLines(o.t, "control/points")
}

func finishByResume(o *operator, flags []string) {
	if isRolledBack := o.resume(flags...); isRolledBack {
		finishByAbort(o, flags)
	} else {
		o.checkResumed()
	}
}

func finishByAbort(o *operator, flags []string) {
	faults := len(o.listApplied())
	end := o.abort(flags...)
	o.checkAborted(end, len(o.listApplied()) > faults)
}

func runIntoKill(o *operator) []string {
	o.armAnywhere(kill)
	o.runIntoFault()
	return nil
}

func runIntoFailure(o *operator) []string {
	o.armAnywhere(pick(o.random, []string{fail, fail, hide}))
	o.runIntoFault()
	return nil
}

// runIntoSeveralFaults also stops the next process, or the rescue after the first fault.
func runIntoSeveralFaults(o *operator) []string {
	o.armAnywhere(fail)
	o.armAnywhere(kill)
	if len(o.playbook.rescues) > 0 {
		o.arm(pick(o.random, []string{kill, fail}), gate{side: "before", step: pick(o.random, o.playbook.rescues)})
	}
	o.runIntoFault()
	return nil
}

func runIntoTypo(o *operator) []string {
	correct := o.misspell()
	if end := o.run(); end.code != 1 {
		o.t.Fatalf("the run with a typo exited with code %d, want 1", end.code)
	}
	correct()
	return []string{"--accept-changes"}
}

func runIntoKillPoint(o *operator) []string {
	const beforeJournal = 2 // a kill at the first two points leaves no run
	at := beforeJournal + 1 + o.random.IntN(len(o.points)-beforeJournal)
	if end := o.run("ETCDPLAY_KILL_COUNT=control/points", fmt.Sprint("ETCDPLAY_KILL_AT=", at)); end.code != killedCode {
		o.t.Fatalf("the run exited with code %d before kill point %d", end.code, at)
	}
	point := o.site.readLines(o.t, "control/points")[at-1]
	o.note("# fault: kill at %s", point)
	isRecordedAsDone := strings.HasPrefix(point, "P7 ")
	if !isRecordedAsDone {
		o.site.write(o.t, "control/applied", kill+" "+stepOf(point)+"\n")
	}
	return nil
}
