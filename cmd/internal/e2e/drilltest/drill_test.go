// Package drilltest runs drills on sandboxes: it draws a cluster and faults from a seed, and has
// package drill judge what etcdplay makes of them. It knows the faults only from
// `etcdplay sandbox wreck --list`. docs/developers/tests.md has the rules.
//
// Begin reading with TestPairs, then at bench.run.
package drilltest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// interrupted ends at a signal, so that drills remove their sandboxes, which would outlive the test.
var interrupted context.Context

func TestMain(m *testing.M) {
	var stop func()
	interrupted, stop = signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if request := os.Getenv(isolatedVariable); request != "" {
		os.Exit(serveIsolated(request))
	}
	code := programtest.Run(m)
	stop()
	os.Exit(code)
}

// fixed are the drills of the fixed list. They are written out, so that a new kind of fault does
// not change them.
var fixed = []string{
	"seed=0 members=5 release=3.5 debian=false tls=false auth=false id=false cut=false faults=replace-killed@2+database-old@1",
	"seed=3 members=3 release=3.5 debian=true tls=false auth=false id=true cut=false faults=upgrade-half-done@3+stopped@1,2,3",
	"seed=4 members=1 release=3.7 debian=true tls=true auth=false id=true cut=true faults=database-behind-snapshot@1+flag-unknown@1",
	"seed=41138 members=3 release=3.6 debian=true tls=false auth=false id=true cut=false faults=host-lost@2,3",
	"seed=2 members=3 release=3.4 debian=false tls=true auth=true id=true cut=true faults=database-behind-snapshot@3+database-page-zeroed@2,3",
	"seed=902097 members=3 release=3.6 debian=false tls=true auth=false id=false cut=true faults=learner-left@3",
	"seed=250821 members=3 release=3.6 debian=false tls=true auth=false id=true cut=true faults=host-off@1,3",
	"seed=32525 members=3 release=3.6 debian=false tls=false auth=false id=false cut=true faults=alarm-corrupt@1",
	"seed=211900 members=3 release=3.6 debian=true tls=false auth=false id=true cut=false faults=program-missing@1,3",
	"seed=960937 members=3 release=3.6 debian=false tls=true auth=false id=true cut=false faults=member-removed@1",
	"seed=374219 members=3 release=3.6 debian=false tls=true auth=false id=true cut=false faults=peer-key-missing@3",
	"seed=972801 members=1 release=3.6 debian=false tls=false auth=false id=true cut=true faults=masked@1",
	"seed=784475 members=3 release=3.6 debian=false tls=false auth=true id=true cut=false faults=log-missing@2",
	"seed=169 members=1 release=3.7 debian=false tls=true auth=false id=true cut=true faults=log-garbage@1+peer-certificate-wrong-use@1",
	"seed=279 members=3 release=3.4 debian=false tls=false auth=false id=false cut=false faults=log-cut@1,2,3+database-garbage@2",
	"seed=295 members=1 release=3.6 debian=true tls=false auth=false id=true cut=false faults=host-lost@1",
	"seed=6 members=3 release=3.5 debian=false tls=false auth=false id=false cut=true faults=move-aborted@1",
	"seed=7 members=3 release=3.6 debian=true tls=true auth=true id=true cut=true faults=move-killed@2",
	"seed=5 members=1 release=3.6 debian=false tls=false auth=false id=true cut=false faults=alarm-nospace@1+voter-never-started@1",
	"seed=6 members=3 release=3.4 debian=true tls=true auth=true id=true cut=false faults=all-certificates-expired@1",
	"seed=237 members=5 release=3.5 debian=false tls=false auth=false id=true cut=true faults=tls-aborted@1+log-cut@1,2,3,4,5",
	"seed=1 members=3 release=3.6 debian=false tls=false auth=false id=true cut=true faults=tls-aborted@1+host-lost@2,3",
	"seed=8 members=3 release=3.5.16 promoted=2 debian=false tls=false auth=false id=true cut=true faults=log-missing@1+host-lost@3",
	"seed=8 members=3 release=3.4 debian=false tls=false auth=false id=true cut=false faults=database-cut@1+peer-port-changed@1",
	"seed=9 members=3 release=3.6 debian=false tls=false auth=false id=true cut=false faults=data-of-other-member@1+database-missing@3",
	"seed=581695320 members=3 release=3.7 debian=false tls=true auth=false id=true cut=false faults=value-changed@2+log-garbage@3",
	"seed=323264825 members=3 release=3.7 debian=false tls=true auth=false id=true cut=true faults=data-dir-wrong@1+host-off@1,2",
	"seed=882834 members=5 release=3.5.16 debian=false tls=false auth=false id=true cut=false faults=host-lost@3,4",
	"seed=11818138 members=3 release=3.5 debian=false tls=false auth=false id=false cut=false faults=writes-lost@1,3+database-garbage@1,2",
	"seed=259677303 members=3 release=3.5 debian=false tls=false auth=false id=true cut=false faults=program-not-executable@1,2,3+address-changed@1",
	"seed=836389476 members=5 release=3.4 debian=false tls=false auth=false id=true cut=true faults=program-damaged@1+data-damaged@1,4",
	"seed=103188120 members=3 release=3.7 debian=false tls=true auth=false id=false cut=false faults=data-missing@3+all-addresses-changed@1",
	"seed=642765 members=1 release=3.6 debian=true tls=false auth=true id=true cut=true faults=voter-never-started@1",
	"seed=31405 members=1 release=3.5.16 promoted=0 debian=false tls=true auth=true id=true cut=false faults=log-missing@1",
	"seed=126352042 members=3 release=3.6 promoted=3 debian=false tls=false auth=false id=true cut=true faults=database-full@1+alarm-corrupt@1,2",
	"seed=16989708 members=5 release=3.7 promoted=4 debian=false tls=true auth=false id=false cut=true faults=replace-killed@4+force-new-cluster@1,2,3,4,5",
	"seed=236240080 members=3 release=3.7 promoted=1 debian=false tls=false auth=false id=true cut=false faults=replace-killed@3+data-missing@1,2",
	"seed=270137018 members=3 release=3.6 promoted=0 debian=true tls=false auth=true id=true cut=false faults=value-changed@1,3+address-changed@1,2,3",
	"seed=426215723 members=3 release=3.5.16 promoted=0 debian=false tls=false auth=false id=true cut=false faults=frozen@1,3+program-newer@3",
	"seed=516692744 members=3 release=3.5 promoted=0 debian=false tls=true auth=true id=true cut=true faults=learner-left@1+program-damaged@1",
	"seed=889096654 members=3 release=3.5.16 promoted=1 debian=false tls=true auth=true id=true cut=false faults=data-of-other-cluster@1+program-damaged@3",
	"seed=530790080 members=3 release=3.6 promoted=0 debian=false tls=false auth=true id=true cut=false faults=address-changed@1,2,3+log-missing@1,2,3",
	"seed=530790081 members=3 release=3.7 promoted=0 debian=true tls=false auth=false id=false cut=true faults=address-changed@1,2,3+log-missing@1,2,3",
	"seed=940425139 members=3 release=3.4 promoted=0 debian=false tls=true auth=false id=false cut=false faults=server-certificate-expired@1+data-old@2,3",
	"seed=2380 members=1 release=3.5 debian=true tls=false auth=false id=true cut=true defaults=true faults=log-garbage@1",
	"seed=2381 members=1 release=3.4 debian=true tls=false auth=false id=true cut=false defaults=true faults=data-missing@1",
	"seed=2382 members=1 release=3.6 debian=false tls=false auth=false id=true cut=false defaults=true faults=database-full@1+stopped@1",
	"seed=2383 members=1 release=3.7 debian=true tls=false auth=false id=true cut=false defaults=true faults=host-lost@1",
}

// TestSample: all rules hold in the fixed drills, or in those that the lines of $ETCDPLAY_DRILL describe.
func TestSample(t *testing.T) {
	t.Parallel()
	draws, catalogue := fixed, readCatalogue(t)
	if one := os.Getenv("ETCDPLAY_DRILL"); one != "" {
		draws = strings.Split(one, "\n")
	}
	for _, text := range draws {
		d, err := parseDraw(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		t.Run(fmt.Sprint(d.faults[0].kind, "-", d.seed), func(t *testing.T) {
			t.Parallel()
			o := newBench(t).run(d, catalogue, 0)
			o.record(t)
			if t.Log(o.report()); !o.passed() {
				t.Fail()
			}
		})
	}
}

// TestSingleFaults: all rules hold for each kind of fault on each release.
func TestSingleFaults(t *testing.T) {
	catalogue := readCatalogue(t)
	for _, release := range releases {
		for _, k := range catalogue {
			if !k.fitsRelease(release) {
				continue
			}
			t.Run(k.Kind+"/etcd="+release, func(t *testing.T) {
				t.Parallel()
				b := newBench(t)
				var o outcome
				for attempt := range 6 { // a fault may need another layout, for example
					d := newDraw(uint64(sample.Draw(t, fmt.Sprint("attempt ", attempt), 1e6)), 1)
					d.release, d.faults[0].kind, d.tls = release, k.Kind, d.tls && !k.Plain || k.TLS
					if d.members < k.MinMembers {
						d.members = k.MinMembers | 1
					}
					d.defaults = d.defaults && d.mayUseDefaults() && !k.editsPeerURLs()
					if o = b.run(d, catalogue, 0); !errors.Is(o.err, errUnfit) {
						break
					}
				}
				if o.record(t); !o.passed() {
					t.Error(o.report())
				}
			})
		}
	}
}

// TestPairs: with the two faults that the seed draws, the rules on loss and harm hold. make explore counts how
// often the others do.
func TestPairs(t *testing.T) {
	o := newBench(t).run(newDraw(uint64(sample.Draw(t, "drill", 1e9)), 2), readCatalogue(t), 2)
	o.checkHarmless(t)
}

// TestOverload: the rules on loss and harm also hold on a machine that is too busy for etcd's timers.
func TestOverload(t *testing.T) {
	b, catalogue := newBench(t), readCatalogue(t)
	t.Setenv(rig.PatienceVariable, "3")
	for range 2 * runtime.NumCPU() {
		hog := exec.CommandContext(t.Context(), "sh", "-c", "while kill -0 $PPID; do :; done")
		must(t, hog.Start())
		t.Cleanup(func() { _ = hog.Wait() }) // the end of the test has killed it
	}
	var running sync.WaitGroup
	for _, faults := range []string{"data-missing@1", "stopped@1,2", "host-lost@2,3", "replace-killed@2", "log-cut@1,2,3", "frozen@3"} {
		running.Go(func() {
			t.Run(faults, func(t *testing.T) {
				d, err := parseDraw(fmt.Sprintf("seed=%d members=3 faults=%s", sample.Draw(t, "drill", 1e9), faults))
				must(t, err)
				b.run(d, catalogue, 1).checkHarmless(t)
			})
		})
	}
	running.Wait()
}
