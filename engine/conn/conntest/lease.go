package conntest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// LockLease waits until no other test uses the lease of this machine. It has only one, and packages run side by side.
func LockLease() (unlock func(), err error) {
	return lockedfile.MutexAt(fmt.Sprint("/tmp/etcdplay-tests-lease-", os.Geteuid())).Lock()
}

// testLease checks that only one engine at a time can set the host's line. The host must
// have no line at the beginning.
func testLease(t *testing.T, f Fixture) {
	host, ok := f.Host.(conn.Leaser)
	if !ok {
		t.Fatalf("%T keeps no lease", f.Host)
	}
	unlock, err := LockLease()
	must(t, err)
	defer unlock()
	swap := func(old, claim string) conn.Lease {
		t.Helper()
		l, err := host.SwapLease(t.Context(), old, claim)
		must(t, err)
		return l
	}
	first := `{"user": "a'b \\n $HOME %s"}  `
	none := swap("some other line", first)
	if none.Swapped || none.Line != "" || none.Boot == "" {
		t.Fatalf("another line than the host has: got %+v, want no line", none)
	}
	mine := swap("", first)
	if !mine.Swapped || mine.Claim != first || mine.Boot != none.Boot || mine.Rebooted || mine.Age > patience {
		t.Fatalf("got %+v, want the claim %q", mine, first)
	}
	if l := swap("", "second"); l.Swapped || l.Line != mine.Line || l.Claim != first {
		t.Errorf("while there is a line: got %+v, want it as it was", l)
	}
	eventually(t, "older", func() bool { return swap("", "second").Age > 0 })
	again := swap(mine.Line, first)
	if !again.Swapped || again.Line == mine.Line || again.Age > patience {
		t.Errorf("renewed: got %+v, want a newer line than %q", again, mine.Line)
	}
	if l := swap(mine.Line, ""); l.Swapped || l.Line != again.Line {
		t.Errorf("removed by an older line: got %+v, want %q to stay", l, again.Line)
	}
	if _, err := host.SwapLease(t.Context(), again.Line, "two\nlines"); err == nil {
		t.Error("a claim of two lines was accepted")
	}
	if l := swap(again.Line, ""); !l.Swapped || l.Line != "" {
		t.Errorf("removed: got %+v, want no line", l)
	}

	won := lists.MapParallel([]int{0, 1, 2, 3, 4, 5, 6, 7}, func(i int) bool {
		l, err := host.SwapLease(t.Context(), "", fmt.Sprint("engine ", i))
		if err != nil {
			t.Error(err)
		}
		return l.Swapped
	})
	last := swap("x", "")
	for i, w := range won {
		if w != strings.HasSuffix(last.Line, fmt.Sprint("engine ", i)) {
			t.Errorf("engines that won: %v, and the host says %q", won, last.Line)
		}
	}
	swap(last.Line, "")
	_, err = host.SwapLease(endedContext(), "", "late")
	wantError(t, "ended context", err, endedContext().Err())
}
