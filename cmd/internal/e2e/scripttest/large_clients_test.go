package scripttest

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine"
)

// These commands stand for a cluster with a large database and busy clients. TestScripts describes them.

func requireArgs(ts *testscript.TestScript, neg bool, args []string, usage string) {
	if neg || len(args) != len(strings.Fields(usage))-1 {
		ts.Fatalf("usage: %s", usage)
	}
}

func parseNumber(ts *testscript.TestScript, text string) int {
	n, err := strconv.Atoi(text)
	ts.Check(err)
	return n
}

// untilEnd runs work beside the script. Its context ends with the script.
func untilEnd(ts *testscript.TestScript, work func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var working sync.WaitGroup
	working.Go(func() { work(ctx) })
	ts.Defer(func() {
		cancel()
		working.Wait()
	})
}

// dialFirst returns a client of the first host.
func dialFirst(ts *testscript.TestScript) *clientv3.Client {
	s := script.Sandbox(ts)
	c, err := script.NewClient(s, []string{s.Hosts()[0].ClientURL()})
	ts.Check(err)
	ts.Defer(func() { _ = c.Close() }) // the script has ended
	return c
}

func fill(ts *testscript.TestScript, neg bool, args []string) {
	requireArgs(ts, neg, args, "fill COUNT BYTES")
	count, value := parseNumber(ts, args[0]), strings.Repeat("v", parseNumber(ts, args[1]))
	const perTransaction, perRequest = 64, 4096 // etcd limits the operations of each nested transaction
	c := dialFirst(ts)
	for written := 0; written < count; {
		var groups, puts []clientv3.Op
		end := min(count, written+perRequest, written+1+1_000_000/(len(value)+1))
		for ; written < end; written++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/fill/%07d", written), value))
			if len(puts) == perTransaction || written == end-1 {
				groups, puts = append(groups, clientv3.OpTxn(nil, puts, nil)), nil
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(time.Minute))
		_, err := c.Txn(ctx).Then(groups...).Commit()
		cancel()
		ts.Check(err)
	}
}

func evict(ts *testscript.TestScript, neg bool, args []string) {
	requireArgs(ts, neg, args, "evict")
	for _, h := range script.Sandbox(ts).Hosts() {
		if pid := findEtcd(ts, h.Name); pid > 0 {
			ts.Check(rig.PageOut(pid))
		}
	}
}

// findEtcd returns the process of a host's member; 0 if there is none.
func findEtcd(ts *testscript.TestScript, name string) int {
	s := script.Sandbox(ts)
	host, err := s.Host(context.Background(), name)
	ts.Check(err)
	unit, err := host.Unit(context.Background(), s.Unit())
	ts.Check(err)
	return unit.MainPID
}

func churn(ts *testscript.TestScript, neg bool, args []string) {
	requireArgs(ts, neg, args, "churn FILE")
	stopFile := ts.MkAbs(args[0])
	c, value := dialFirst(ts), strings.Repeat(rand.Text(), 4000)
	untilEnd(ts, func(ctx context.Context) {
		for n := 1; engine.Sleep(ctx, 50*time.Millisecond); n++ {
			if _, err := os.Stat(stopFile); err == nil {
				return
			}
			put, err := c.Put(ctx, fmt.Sprint("/churn/", n%20), value)
			if err == nil && n%20 == 0 {
				_, _ = c.Compact(ctx, put.Header.Revision) // the next compaction makes up for a failed one
			}
		}
	})
}

func hold(ts *testscript.TestScript, neg bool, args []string) {
	requireArgs(ts, neg, args, "hold KEY TTL")
	c := dialFirst(ts)
	lease, err := c.Grant(c.Ctx(), int64(parseNumber(ts, args[1])))
	ts.Check(err)
	_, err = c.Put(c.Ctx(), args[0], "held", clientv3.WithLease(lease.ID))
	ts.Check(err)
	renewals, err := c.KeepAlive(c.Ctx(), lease.ID)
	ts.Check(err)
	go func() {
		for range renewals { // until the client is closed
		}
	}()
}

func throttle(ts *testscript.TestScript, neg bool, args []string) {
	requireArgs(ts, neg, args, "throttle HOST PERCENT")
	pid := findEtcd(ts, args[0])
	if pid <= 0 {
		ts.Fatalf("%s runs no etcd", args[0])
	}
	const period = 200 * time.Millisecond // much less than the election timeout
	running := period * time.Duration(parseNumber(ts, args[1])) / 100
	untilEnd(ts, func(ctx context.Context) {
		for engine.Sleep(ctx, running) && syscall.Kill(pid, syscall.SIGSTOP) == nil {
			time.Sleep(period - running)
			_ = syscall.Kill(pid, syscall.SIGCONT) // if etcd has ended, the next signal ends the loop
		}
	})
}

// hashCount counts finished hashes, but not the requests that only test the role root.
var (
	hashCount     = regexp.MustCompile(`(?m)^etcd_mvcc_hash_rev_duration_seconds_count (\d+)$`)
	snapshotCount = regexp.MustCompile(`(?m)^grpc_server_started_total\{grpc_method="Snapshot".*\} (\d+)$`)
)

// printCounts returns a command that prints a counter of each member, or - for one that does not answer.
func printCounts(name string, counter *regexp.Regexp) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		requireArgs(ts, neg, args, name)
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: rig.Scale(time.Minute)}
		var counts []string
		for _, h := range script.Sandbox(ts).Hosts() {
			if h.Spare {
				continue
			}
			response, err := client.Get(h.ClientURL() + "/metrics")
			if err != nil {
				counts = append(counts, "-")
				continue
			}
			text, err := io.ReadAll(response.Body)
			response.Body.Close()
			ts.Check(err)
			found := counter.FindSubmatch(text)
			if found == nil {
				ts.Fatalf("the metrics of %s do not count %s", h.Name, name)
			}
			counts = append(counts, string(found[1]))
		}
		fmt.Fprintln(ts.Stdout(), strings.Join(counts, " "))
	}
}

func awaitGrowth(ts *testscript.TestScript, neg bool, args []string) {
	requireArgs(ts, neg, args, "grows FILES BYTES")
	least := int64(parseNumber(ts, args[1]))
	for end := time.Now().Add(rig.Scale(time.Minute)); time.Now().Before(end); time.Sleep(time.Millisecond) {
		files, err := filepath.Glob(ts.MkAbs(args[0]))
		ts.Check(err)
		for _, file := range files {
			if info, err := os.Stat(file); err == nil && info.Size() >= least {
				return
			}
		}
	}
	ts.Fatalf("no file %s has got %d bytes", args[0], least)
}
