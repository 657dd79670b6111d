package scripttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// upkeep is a sandbox that benchmarks keep in order, and an operator for it.
type upkeep struct {
	*testing.B
	box *sandbox.Sandbox
	exe string
}

func newUpkeep(b *testing.B, options sandbox.Options) upkeep {
	b.Helper()
	u := upkeep{B: b, exe: programtest.Program(b)}
	dir := b.TempDir()
	options.Dir, options.Exe = filepath.Join(dir, "box"), u.exe
	var err error
	if u.box, err = sandbox.Up(b.Context(), options); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := u.box.Down(context.Background(), false); err != nil {
			b.Error(err)
		}
	})
	b.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state"))
	b.Setenv("ETCDPLAY_INVENTORY", u.box.Inventory())
	return u
}

func (u upkeep) run(program string, args ...string) string {
	u.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		u.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func (u upkeep) urls() []string {
	var all []string
	for _, h := range u.box.Hosts() {
		all = append(all, h.ClientURL())
	}
	return all
}

// BenchmarkUpkeep runs each playbook for healthy clusters while clients write to all members, and
// reports the longest time without an accepted write, beside the election timeout.
func BenchmarkUpkeep(b *testing.B) {
	quota := 2
	for _, c := range []struct {
		playbook string
		args     func() []string
		restore  []string
	}{
		{"move-leader", func() []string { return nil }, nil},
		{"defrag", func() []string { return []string{"--var", "min_free=0"} }, nil},
		{"rolling-restart", func() []string { return nil }, nil},
		{"configure", func() []string {
			quota++
			return []string{"--var", fmt.Sprintf(`set={"quota-backend-bytes"="%dGiB"}`, quota)}
		}, nil},
		{"remove-member", func() []string { return []string{"--var", "member=demo-etcd-4"} }, []string{"scale", "--var", "new=demo-etcd-4"}},
	} {
		b.Run(c.playbook, func(b *testing.B) {
			members := 3
			if c.restore != nil {
				members = 4
			}
			u := newUpkeep(b, sandbox.Options{Members: members})
			var longest time.Duration
			for b.Loop() {
				b.StopTimer()
				clients, err := useMembers(u.box)
				if err != nil {
					b.Fatal(err)
				}
				args := append([]string{"run", c.playbook, "--yes"}, c.args()...)
				b.StartTimer()
				u.run(u.exe, args...)
				b.StopTimer()
				report, err := clients.Stop()
				if err != nil {
					b.Error(err)
				}
				longest = max(longest, report.Gap)
				if c.restore != nil {
					u.run(u.exe, append([]string{"run", "--yes"}, c.restore...)...)
				}
				b.StartTimer()
			}
			b.ReportMetric(float64(longest.Milliseconds()), "gap-ms")
			b.ReportMetric(1000, "election-ms") // etcd's default
		})
	}
}

// BenchmarkCheck is a check of five members, beside the commands of etcdctl that show the state of
// their cluster.
func BenchmarkCheck(b *testing.B) {
	u := newUpkeep(b, sandbox.Options{Members: 5})
	etcdctl := filepath.Join(filepath.Dir(programtest.Etcd(b, "3.6")), "etcdctl")
	b.Run("etcdplay", func(b *testing.B) {
		u := upkeep{b, u.box, u.exe}
		for b.Loop() {
			u.run(u.exe, "check")
		}
	})
	b.Run("etcdctl", func(b *testing.B) {
		u := upkeep{b, u.box, u.exe}
		for b.Loop() {
			for _, words := range []string{"member list", "endpoint status --cluster", "endpoint health --cluster", "alarm list"} {
				u.run(etcdctl, append([]string{"--endpoints", u.urls()[0]}, strings.Fields(words)...)...)
			}
		}
	})
}

// BenchmarkFreeSpace fills databases of 2 GiB with the history of one key, and measures how long it
// takes until a write is accepted again: with the playbook, and with the commands that etcd's
// documentation gives for that.
func BenchmarkFreeSpace(b *testing.B) {
	etcdctl := filepath.Join(filepath.Dir(programtest.Etcd(b, "3.6")), "etcdctl")
	for name, free := range map[string]func(upkeep){
		"etcdplay": func(u upkeep) { u.run(u.exe, "run", "free-space", "--yes") },
		"etcdctl": func(u upkeep) {
			all := []string{"--endpoints", strings.Join(u.urls(), ","), "--command-timeout", "5m"}
			var status []struct {
				Status struct {
					Header struct{ Revision int64 } `json:"header"`
				}
			}
			if err := json.Unmarshal([]byte(u.run(etcdctl, append(all, "endpoint", "status", "-w", "json")...)), &status); err != nil {
				u.Fatal(err)
			}
			u.run(etcdctl, append(all, "compact", "--physical", fmt.Sprint(status[0].Status.Header.Revision))...)
			u.run(etcdctl, append(all, "defrag")...)
			u.run(etcdctl, append(all, "alarm", "disarm")...)
		},
	} {
		b.Run(name, func(b *testing.B) {
			u := newUpkeep(b, sandbox.Options{Members: 3, Etcd: programtest.Etcd(b, "3.6")})
			var first time.Duration
			for b.Loop() {
				b.StopTimer()
				u.fill()
				begun, accepted := time.Now(), make(chan time.Duration, 1)
				go func() {
					for u.put("first") != nil {
						time.Sleep(10 * time.Millisecond)
					}
					accepted <- time.Since(begun)
				}()
				b.StartTimer()
				free(u)
				first = max(first, <-accepted)
			}
			b.ReportMetric(first.Seconds(), "s-to-first-write")
		})
	}
}

// fill writes one key again and again until the database has reached its quota.
func (u upkeep) fill() {
	u.Helper()
	value := strings.Repeat("x", 1<<20)
	for {
		switch err := u.put(value); {
		case errors.Is(err, rpctypes.ErrNoSpace):
			return
		case err != nil && !errors.Is(err, context.DeadlineExceeded):
			u.Fatal(err)
		}
	}
}

func (u upkeep) put(value string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	client, err := script.NewClient(u.box, u.urls()[:1])
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.Put(ctx, "/registry/events", value)
	return err
}
