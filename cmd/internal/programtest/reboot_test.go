package programtest

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestEachScriptGetsItsReboot(t *testing.T) {
	scripts, err := filepath.Glob("../e2e/scripttest/testdata/scripts/*")
	if len(scripts) == 0 {
		t.Fatal("no scripts: ", err)
	}
	t.Setenv("ETCDPLAY_MATRIX", "")
	reboots := map[string]int{}
	for seed := range 200 {
		t.Setenv("ETCDPLAY_SEED", fmt.Sprint(seed))
		for _, s := range scripts {
			if Reboots(s) {
				reboots[s]++
			}
		}
	}
	t.Setenv("ETCDPLAY_MATRIX", "all")
	for _, s := range scripts {
		if n := reboots[s]; n == 0 || n == 200 || !Reboots(s) {
			t.Errorf("%s gets %d reboots in 200 samples; with ETCDPLAY_MATRIX=all: %t", s, n, Reboots(s))
		}
	}
}
