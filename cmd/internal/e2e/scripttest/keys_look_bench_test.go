package scripttest

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// BenchmarkKeys runs the command keys on a database of 1 GB with a million keys (with -short: a hundredth).
func BenchmarkKeys(b *testing.B) {
	count := 1000000
	if testing.Short() {
		count /= 100
	}
	c := newFullCluster(b, count)
	b.Run("files", c.benchmarkFiles)
	b.Run("writer", c.benchmarkWriter)
}

// fullCluster is one member with many keys, in teams prefixes below /app/.
type fullCluster struct {
	upkeep
	etcd   string
	client *clientv3.Client
}

const teams = 100

func newFullCluster(b *testing.B, count int) fullCluster {
	c := fullCluster{etcd: programtest.Etcd(b, "3.6")}
	c.upkeep = newUpkeep(b, sandbox.Options{Members: 1, Etcd: c.etcd, Quota: 8 << 30})
	host := c.box.Hosts()[0].Name
	c.check(nil, c.box.StopHost(b.Context(), host))
	c.check(nil, fillDatabase(filepath.Join(c.box.HostRoot(host), c.box.DataDir(), "member", "snap", "db"), count))
	c.check(nil, c.box.StartHost(b.Context(), host))
	var err error
	c.client, err = clientv3.New(clientv3.Config{Endpoints: c.urls()})
	c.check(nil, err)
	b.Cleanup(func() { _ = c.client.Close() }) // nothing is pending
	c.check(c.client.Put(b.Context(), "/ready", ""))
	return c
}

// fillDatabase adds keys to the database of a stopped member, which is much faster than writing them through etcd.
// Each has a revision of its own, and the names come in random order.
func fillDatabase(path string, count int) error {
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		return err
	}
	defer db.Close()
	const firstRevision, perCommit = 100, 10000
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 900)
	for done := 0; done < count && err == nil; done += perCommit {
		err = db.Update(func(tx *bolt.Tx) error {
			keys := tx.Bucket([]byte("key"))
			keys.FillPercent = 1
			for i := range perCommit {
				revision := int64(firstRevision + done + i)
				name := fmt.Appendf(nil, "/app/team-%02d/%016x", random.Uint64()%teams, random.Uint64())
				_, _ = random.Read(value) // it never fails
				entry, err := proto.Marshal(&mvccpb.KeyValue{Key: name, Value: value, CreateRevision: revision, ModRevision: revision, Version: 1})
				if err != nil {
					return err
				}
				row := append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
				if err := keys.Put(row, entry); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err != nil {
		return err
	}
	return db.Sync()
}

// benchmarkFiles compares top and diff with what is done by hand: a snapshot is restored, a spare etcd is started on
// it, and etcdctl reads all keys. That is done for one snapshot only, and nothing is added up or compared.
func (c fullCluster) benchmarkFiles(b *testing.B) {
	c.B = b
	older, newer := filepath.Join(b.TempDir(), "older.db"), filepath.Join(b.TempDir(), "newer.db")
	c.run(c.etcd+"ctl", "--endpoints", c.urls()[0], "snapshot", "save", older)
	c.check(c.client.Delete(b.Context(), "/app/team-07/0", clientv3.WithPrefix()))
	c.run(c.etcd+"ctl", "--endpoints", c.urls()[0], "snapshot", "save", newer)
	snapshot, err := os.Stat(older)
	c.check(nil, err)
	commands := map[string][]string{
		"top":       {"top", "--from", older},
		"diff":      {"diff", "--from", older, "--to", newer},
		"diff-live": {"diff", "--from", older},
	}
	var byHand time.Duration
	times, peaks := map[string]time.Duration{}, map[string]int{}
	for b.Loop() {
		for name, args := range commands {
			took, peak := c.measureKeys(args...)
			times[name] += took
			peaks[name] = max(peaks[name], peak)
		}
		byHand += c.readByHand(older)
	}
	b.ReportMetric(float64(snapshot.Size())/1e6, "MB-snapshot")
	b.ReportMetric(byHand.Seconds()/float64(b.N), "s-by-hand")
	for name := range commands {
		b.ReportMetric(times[name].Seconds()/float64(b.N), "s-"+name)
		b.ReportMetric(float64(byHand)/float64(times[name]), "times-as-fast-"+name)
		b.ReportMetric(float64(peaks[name])*1024/1e6, "MB-peak-"+name)
	}
}

// measureKeys runs etcdplay keys, and returns its time and its peak of resident memory in KiB, with mapped files.
// The peak in its rusage would include this process, from which it was forked.
func (c fullCluster) measureKeys(args ...string) (took time.Duration, peak int) {
	var said strings.Builder
	cmd := exec.Command(c.exe, append([]string{"keys"}, args...)...)
	cmd.Stderr = &said
	begun := time.Now()
	c.check(nil, cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				c.Fatalf("keys %q: %v\n%s", args, err, &said)
			}
			return time.Since(begun), peak
		case <-time.After(20 * time.Millisecond):
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it may just have ended
			_, rest, _ := strings.Cut(string(status), "VmHWM:")
			_, _ = fmt.Sscan(rest, &peak) // the last peak stays
		}
	}
}

func (c fullCluster) readByHand(snapshot string) time.Duration {
	begun := time.Now()
	data, url := filepath.Join(c.TempDir(), "spare"), c.findFreeURL()
	c.run(c.etcd+"utl", "snapshot", "restore", snapshot, "--data-dir", data)
	_, stop := c.start(c.etcd, "--data-dir", data, "--log-level=fatal", "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", c.findFreeURL())
	defer stop()
	c.check(nil, exec.Command(c.etcd+"ctl", "--endpoints", url, "--dial-timeout=5m", "--command-timeout=10m", "get", "--prefix", "/").Run())
	return time.Since(begun)
}

// benchmarkWriter reports the latency of a client that writes one key after the other: alone, and beside each command.
func (c fullCluster) benchmarkWriter(b *testing.B) {
	c.B = b
	asRoot, asReader := c.enableAuth()
	writer, err := clientv3.New(clientv3.Config{Endpoints: c.urls(), Username: "root", Password: benchPassword})
	c.check(nil, err)
	defer writer.Close()
	c.client = writer
	for _, beside := range []struct {
		name string
		args []string
	}{
		{"alone", nil},
		{"deleted", []string{"deleted", "/app/", "-i", asRoot}},
		{"top", []string{"top", "-i", asRoot}},
		{"ls", []string{"ls", "-i", asRoot}},
		{"deleted-without-root", []string{"deleted", "/app/", "-i", asReader}},
		{"alone-again", nil},
	} {
		b.Run(beside.name, func(b *testing.B) {
			c.B = b
			stop := c.startWriter()
			peak := 0
			for b.Loop() {
				if beside.args == nil {
					time.Sleep(5 * time.Second)
				} else {
					_, peak = c.measureKeys(beside.args...)
				}
			}
			latencies := stop()
			report := func(percent int, unit string) {
				b.ReportMetric(latencies[(len(latencies)-1)*percent/100].Seconds()*1000, unit)
			}
			report(50, "ms-median")
			report(99, "ms-p99")
			report(100, "ms-max")
			b.ReportMetric(float64(len(latencies)), "writes")
			b.ReportMetric(float64(peak)*1024/1e6, "MB-peak")
		})
	}
}

const benchPassword = "for-the-benchmark"

// enableAuth returns the inventories of the user root, and of a user who may only read /app/.
func (c fullCluster) enableAuth() (asRoot, asReader string) {
	ctx := c.Context()
	c.Setenv("BENCH_PASSWORD", benchPassword)
	text, err := os.ReadFile(c.box.Inventory())
	c.check(nil, err)
	addUser := func(name string) (inventory string) {
		c.check(c.client.UserAdd(ctx, name, benchPassword))
		c.check(c.client.RoleAdd(ctx, name))
		c.check(c.client.UserGrantRole(ctx, name, name))
		auth := fmt.Sprintf("${0}\nauth {\nusername = %q\npassword_env = \"BENCH_PASSWORD\"\n}", name)
		inventory = filepath.Join(filepath.Dir(c.box.Inventory()), name+".hcl")
		c.check(nil, os.WriteFile(inventory, regexp.MustCompile(`(?m)^cluster .*\{$`).ReplaceAll(text, []byte(auth)), 0o600))
		return inventory
	}
	asRoot, asReader = addUser("root"), addUser("reader")
	c.check(c.client.RoleGrantPermission(ctx, "reader", "/app/", "/app0", clientv3.PermissionType(clientv3.PermRead)))
	c.check(c.client.AuthEnable(ctx))
	return asRoot, asReader
}

// startWriter writes a key, waits 5 ms, and writes it again, until stop returns the sorted latencies.
func (c fullCluster) startWriter() (stop func() []time.Duration) {
	writing, cancel := context.WithCancel(c.Context())
	result := make(chan []time.Duration, 1)
	go func() {
		var latencies []time.Duration
		for len(latencies) == 0 || writing.Err() == nil {
			begun := time.Now()
			if _, err := c.client.Put(c.Context(), "/app/writer", "a value"); err != nil {
				c.Error(err)
			}
			latencies = append(latencies, time.Since(begun))
			time.Sleep(5 * time.Millisecond)
		}
		slices.Sort(latencies)
		result <- latencies
	}()
	return func() []time.Duration {
		cancel()
		return <-result
	}
}
