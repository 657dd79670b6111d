//go:build faultinject

package runs

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// A build with the tag faultinject counts the points at which a run may die and
// dies there by SIGKILL when told: ETCDPLAY_KILL_AT=n is the n-th point, from 1;
// ETCDPLAY_STOP_AT=n stops it there by SIGSTOP, as a machine that goes to sleep;
// ETCDPLAY_KILL_COUNT=FILE gets a line with the name of each point reached.
// With ETCDPLAY_KILL_MATCH=REGEXP, only the points whose names match count.
// With ETCDPLAY_HOLD_MATCH=REGEXP, a round stays at a matching point until another round kills the run.
//
// For every task with an effect they are P1 before the intent is written, P2 in
// the middle of writing it, P3 when it is on disk and nothing sent, P4 when
// Apply has returned and nothing is observed, P5 when the effect is proved and
// done not written, P6 in the middle of writing done, P7 when done is on disk;
// one before each step of a start probe, and before staged copies are removed; and three each around the beginning and the end of the run.
var points struct {
	mu sync.Mutex
	n  int
}

func killPoint(name string) { tearPoint(name, func() {}) }

func tearPoint(name string, tear func()) {
	if held := os.Getenv("ETCDPLAY_HOLD_MATCH"); held != "" && regexp.MustCompile(held).MatchString(name) {
		select {}
	}
	if !regexp.MustCompile(os.Getenv("ETCDPLAY_KILL_MATCH")).MatchString(name) {
		return
	}
	points.mu.Lock()
	defer points.mu.Unlock()
	points.n++
	if file := os.Getenv("ETCDPLAY_KILL_COUNT"); file != "" {
		f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			panic(err)
		}
		fmt.Fprintln(f, name)
		f.Close()
	}
	if at, err := strconv.Atoi(os.Getenv("ETCDPLAY_STOP_AT")); err == nil && at == points.n {
		syscall.Kill(os.Getpid(), syscall.SIGSTOP)
		time.Sleep(50 * time.Millisecond) // a thread may run on for a moment until it is stopped
	}
	if at, err := strconv.Atoi(os.Getenv("ETCDPLAY_KILL_AT")); err != nil || at != points.n {
		return
	}
	tear()
	syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {} // the signal is on its way
}

// verifyState panics unless the state of a process that ends equals its run journal, read anew.
func verifyState(r *runner) {
	payloads, err := journal.Read(r.dir)
	if err != nil || journal.Note(r.dir) != "" { // a line may be on disk although its write has failed
		return
	}
	read, err := history.Replay(payloads)
	if err != nil || !readState(r, func(live *history.State) bool { return reflect.DeepEqual(live, read) }) {
		panic(fmt.Sprintf("the state of the run differs from its run journal (error: %v)", err))
	}
}
