package snapshot

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTrialOutlastsChance: the port of the first start is taken, by the peer listener of etcd itself.
func TestTrialOutlastsChance(t *testing.T) {
	for _, version := range []string{"3.4", "3.7"} {
		etcd, dir := filepath.Join(genuine(t, version), "etcd"), t.TempDir()
		script := `#!/bin/sh
[ "$1" = --version ] || [ -e "$0.failed" ] && exec ` + etcd + ` "$@"
touch "$0.failed"
for a; do case $a in --listen-client-urls=*) taken=${a#*=} ;; esac; done
exec ` + etcd + ` "$@" --listen-peer-urls="$taken"
`
		program := filepath.Join(dir, "etcd")
		if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		s := newTestTrial(t, dir)
		if _, err := s.runOnce(t.Context(), "", program, startTimeout(0)); err == nil || !strings.HasSuffix(err.Error(), "address already in use") {
			t.Errorf("etcd %s, one start: got %v, want the port as the reason", version, err)
		}
		if err := os.Remove(program + ".failed"); err != nil {
			t.Fatal(err)
		}
		if r, err := s.run(t.Context(), "", program, startTimeout(0)); err != nil || r.Revision != 1 {
			t.Errorf("etcd %s: got %+v, %v", version, r, err)
		}
	}
}

func TestFailureIn(t *testing.T) {
	const trace = "\n\ngoroutine 1 [running]:\ngo.etcd.io/bbolt.(*Tx).page(0xc0, 0x2)\n\t/src/tx.go:534 +0x1a\nmain.main\n\t/src/main.go:31\n"
	for output, want := range map[string]string{
		"started\npanic: bad page" + trace:                                      "panic: bad page",
		"started\nthe port is taken" + trace:                                    "the port is taken",
		"a\n2026-01-01 10:00:00 C | etcdmain: no port\nb":                       "2026-01-01 10:00:00 C | etcdmain: no port",
		`{"level":"fatal","msg":"failed","error":"no port","stacktrace":"a.b"}`: "failed: no port",
	} {
		if got := failureIn([]byte(output)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
