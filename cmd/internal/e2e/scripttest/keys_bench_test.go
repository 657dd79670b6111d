package scripttest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// BenchmarkRestoreKeys brings 100,000 keys of 1 KiB back from a backup of 1 GB (with -short: a hundredth), and a
// tenth of them. By hand, a snapshot that is already unpacked is restored to a spare etcd, and etcdctl make-mirror
// copies them, which is much faster than an etcdctl put for each. It waits for each write, so one member favours it.
func BenchmarkRestoreKeys(b *testing.B) {
	many := 100000
	if testing.Short() {
		many /= 100
	}
	etcd, dir := programtest.Etcd(b, "3.6"), b.TempDir()
	u := newUpkeep(b, sandbox.Options{Members: 1, Etcd: etcd})
	client, err := script.NewClient(u.box, u.urls())
	u.check(nil, err)
	defer client.Close()
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 1024)
	counts := map[string]int{"/few/": many / 10, "/many/": many, "/other/": many * 63 / 10}
	for prefix, count := range counts {
		var puts []clientv3.Op
		for i := range count {
			_, _ = random.Read(value[:len(value)/2]) // it never fails
			if puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%07d", prefix, i), string(value))); len(puts) == 100 {
				u.check(client.Txn(b.Context()).Then(puts...).Commit())
				puts = nil
			}
		}
	}
	inventory, err := os.ReadFile(u.box.Inventory())
	u.check(nil, err)
	u.check(nil, os.WriteFile(u.box.Inventory(), fmt.Appendf(inventory, "backup \"here\" { directory = %q }\n", dir+"/backups"), 0o600))
	u.run(u.exe, "run", "backup", "--yes")
	u.run(etcd+"ctl", "--endpoints", u.urls()[0], "snapshot", "save", dir+"/snapshot.db")
	snapshot, err := os.Stat(dir + "/snapshot.db")
	u.check(nil, err)

	count := func(prefix string) int {
		found, err := client.Get(b.Context(), prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		u.check(nil, err)
		return int(found.Count)
	}
	measure := func(prefix string, restore func(prefix string)) float64 {
		u.check(client.Delete(b.Context(), prefix, clientv3.WithPrefix()))
		begun := time.Now()
		if restore(prefix); count(prefix) != counts[prefix] {
			b.Fatalf("%s has %d keys, want %d", prefix, count(prefix), counts[prefix])
		}
		return time.Since(begun).Seconds()
	}
	memory := 0
	play := func(prefix string) {
		pid, stop := u.start(u.exe, "run", "restore-keys", "--yes", "--var", "from=latest", "--var", "prefix="+prefix)
		defer stop()
		for now := 1; now > 0; now = sumMemory(fmt.Sprint(pid)) {
			memory = max(memory, now)
			time.Sleep(20 * time.Millisecond)
		}
	}
	byHand := func(prefix string) {
		data, url := filepath.Join(b.TempDir(), "spare"), u.findFreeURL()
		u.run(etcd+"utl", "snapshot", "restore", dir+"/snapshot.db", "--data-dir", data)
		_, stop := u.start(etcd, "--data-dir", data, "--log-level=fatal", "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", u.findFreeURL())
		defer stop()
		pid, stop := u.start(etcd+"ctl", "--endpoints", url, "--dial-timeout=5m", "make-mirror", "--prefix", prefix, u.urls()[0])
		defer stop()
		for last := fmt.Sprintf("%s%07d", prefix, many-1); count(last) == 0; {
			if time.Sleep(100 * time.Millisecond); sumMemory(fmt.Sprint(pid)) == 0 {
				b.Fatal("etcdctl make-mirror has ended")
			}
		}
	}
	var few, all, hand float64
	for b.Loop() {
		few, all, hand = few+measure("/few/", play), all+measure("/many/", play), hand+measure("/many/", byHand)
	}
	b.ReportMetric(float64(snapshot.Size())/1e6, "MB-backup")
	b.ReportMetric(all/float64(b.N), "s-etcdplay")
	b.ReportMetric(hand/all, "times-as-fast")
	b.ReportMetric(all/few, "times-for-tenfold")
	b.ReportMetric(float64(memory)*1024/1e6, "MB-peak")
}

func (u upkeep) check(_ any, err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

func (u upkeep) start(program string, args ...string) (pid int, stop func()) {
	c := exec.Command(program, args...)
	c.Stderr = os.Stderr
	u.check(nil, c.Start())
	return c.Process.Pid, func() { _, _ = c.Process.Kill(), c.Wait() } // the keys show whether it has worked
}

func (u upkeep) findFreeURL() string {
	const host = "127.5.255.2"
	return fmt.Sprintf("http://%s:%d", host, conntest.FreePort(u, host))
}

// sumMemory returns the KiB of a process and its descendants without mapped files; zero if it has ended.
func sumMemory(pid string) (sum int) {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, _ = fmt.Sscan(rest, &sum)
	threads, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, file := range threads {
		children, _ := os.ReadFile(file)
		for child := range strings.FieldsSeq(string(children)) {
			sum += sumMemory(child)
		}
	}
	return sum
}
