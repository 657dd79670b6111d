// Package wrecktest causes each fault of sandbox wreck, and looks at its effect with etcd's own client.
// What etcdplay makes of a fault is for the drills.
package wrecktest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

// fault is a record of sandbox wreck --list.
type fault struct {
	Kind, Need string
	Lost, TLS  bool
	Plain      bool
	MinMembers int    `json:"min_members"`
	MinRelease string `json:"min_release"`
	MaxRelease string `json:"max_release"`
}

// TestEffects applies each fault on each release, with a layout that is drawn.
func TestEffects(t *testing.T) {
	exe := programtest.Program(t)
	out, err := exec.Command(exe, "sandbox", "wreck", "--list", "--json").Output()
	if err != nil {
		t.Fatal(err)
	}
	var faults []fault
	for records := json.NewDecoder(bytes.NewReader(out)); records.More(); {
		var r struct {
			Type string
			Data fault
		}
		if records.Decode(&r) == nil && r.Type == "fault" {
			faults = append(faults, r.Data)
		}
	}
	if len(faults) != len(effects) {
		t.Errorf("got %d faults, want %d", len(faults), len(effects))
	}
	for _, f := range faults {
		releases := slices.DeleteFunc([]string{"3.4", "3.5", "3.6", "3.7"}, func(r string) bool {
			return r < f.MinRelease || r > cmp.Or(f.MaxRelease, r)
		})
		t.Run(f.Kind, func(t *testing.T) {
			sample.Each(t, "etcd", releases, func(t *testing.T, release string) { testEffect(t, exe, f, release) })
		})
	}
}

func testEffect(t *testing.T, exe string, f fault, release string) {
	e, ok := effects[f.Kind]
	if !ok {
		t.Fatal("the test does not know its effect")
	}
	conntest.SkipSlow(t, "starts etcd")
	b := &box{T: t, exe: exe, state: t.TempDir()}
	up := []string{"sandbox", "up", "--etcd", programtest.Etcd(t, release), "--members", fmt.Sprint(max(f.MinMembers, e.members))}
	if sample.Draw(t, "debian", 2) == 0 {
		up = append(up, "--debian")
	}
	if f.TLS || sample.Draw(t, "tls", 3) == 0 && !f.Plain {
		up = append(up, "--tls")
	}
	if sample.Draw(t, "auth", 5) == 0 {
		up = append(up, "--auth")
	}
	t.Log(up)
	func() {
		defer rig.SetUp(t)()
		b.run(0, up...)
	}()
	defer b.run(0, "sandbox", "down")
	if e.stopped {
		b.run(0, "sandbox", "wreck", first, "--how", "stopped")
	}
	b.run(0, "sandbox", "wreck", first, "--how", f.Kind)
	b.expect(e.holds...)
	if f.Need == "" || f.Lost {
		b.run(2, "sandbox", "wreck", first, "--how", f.Kind, "--undo")
		return
	}
	b.run(0, "sandbox", "wreck", first, "--how", f.Kind, "--undo")
	b.run(0, "sandbox", "stop", first)
	b.run(0, "sandbox", "start", first)
	b.expect(serves, hasMembers(max(f.MinMembers, e.members)), runsRelease(release))
}

// first is the host that is wrecked.
const first = "demo-etcd-1"

// box is the sandbox of one test.
type box struct {
	*testing.T
	exe, state string
}

func (b *box) run(code int, args ...string) string {
	b.Helper()
	cmd := exec.Command(b.exe, args...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+b.state)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		b.Fatalf("etcdplay %s: got %v, want exit code %d\n%s", strings.Join(args, " "), err, code, out)
	}
	return string(out)
}

func (b *box) open() *sandbox.Sandbox {
	s, err := sandbox.Open(filepath.Join(b.state, "etcdplay", "sandboxes", "demo"))
	if err != nil {
		b.Fatal(err)
	}
	return s
}

// fact returns an error if it does not hold of the sandbox.
type fact func(context.Context, *box) error

// expect waits for one fact after the other.
func (b *box) expect(facts ...fact) {
	b.Helper()
	for i, holds := range facts {
		for end := time.Now().Add(rig.Scale(30 * time.Second)); ; time.Sleep(100 * time.Millisecond) {
			ctx, cancel := context.WithTimeout(b.Context(), 2*time.Second)
			err := holds(ctx, b)
			cancel()
			if err == nil {
				break
			}
			if time.Now().After(end) {
				text := b.journal(b.Context(), first)
				b.Fatalf("fact %d: %v\n%s", i+1, err, text[max(0, len(text)-3000):])
			}
		}
	}
}

func (b *box) journal(ctx context.Context, host string) string {
	s := b.open()
	h, err := s.Host(ctx, host)
	if err != nil {
		return err.Error()
	}
	entries, err := h.Journal(ctx, conn.JournalQuery{Unit: s.Unit(), Lines: 2000})
	ofSystemd, err2 := h.Journal(ctx, conn.JournalQuery{Unit: s.Unit(), PID1: true})
	if err := errors.Join(err, err2); err != nil {
		return err.Error()
	}
	entries = append(entries, ofSystemd...)
	slices.SortStableFunc(entries, func(a, b conn.JournalEntry) int { return a.Time.Compare(b.Time) })
	var text strings.Builder
	for _, e := range entries {
		if !strings.HasPrefix(e.Message, "\t") { // of a stack
			text.WriteString(e.Message + "\n")
		}
	}
	return text.String()
}

// matches returns the fact that a text has a match of the pattern.
func matches(pattern string, text func(context.Context, *box) (string, error)) fact {
	return func(ctx context.Context, b *box) error {
		got, err := text(ctx, b)
		if err == nil && !regexp.MustCompile(pattern).MatchString(got) {
			return fmt.Errorf("got %.300q, want %s", got, pattern)
		}
		return err
	}
}

func logs(pattern string) fact {
	return matches(pattern, func(ctx context.Context, b *box) (string, error) { return b.journal(ctx, first), nil })
}

// unitIs looks at the first host: "on active enabled".
func unitIs(pattern string) fact {
	return matches(pattern, func(ctx context.Context, b *box) (string, error) {
		hosts, err := b.open().List(ctx)
		if err != nil || !hosts[0].On {
			return "off", err
		}
		return fmt.Sprint("on ", hosts[0].Unit.ActiveState, " ", hosts[0].Unit.UnitFileState), nil
	})
}

// fails says that etcd has ended by itself, and why.
func fails(why string) []fact { return []fact{logs(why), logs(`Failed with result 'exit-code'`)} }

// answers looks at what the member on a host answers, or at the error. Hosts count from 1; -1 is the spare.
func answers(host int, pattern string, ask func(context.Context, *clientv3.Client) (any, error)) fact {
	return matches(pattern, func(ctx context.Context, b *box) (string, error) {
		s := b.open()
		h := s.Hosts()[len(s.Hosts())-1]
		if host > 0 {
			h = s.Hosts()[host-1]
		}
		config, err := programtest.ClientConfig(s, []string{h.ClientURL()})
		if err != nil {
			return "", err
		}
		config.Context = ctx
		client, err := clientv3.New(config)
		if err != nil {
			return "error: " + err.Error(), nil
		}
		defer client.Close()
		answer, err := ask(ctx, client)
		if err != nil {
			return "error: " + err.Error(), nil
		}
		return fmt.Sprint(answer), nil
	})
}

func put(ctx context.Context, c *clientv3.Client) (any, error) {
	_, err := c.Put(ctx, "/test", "")
	return "written", err
}

// keys lists the keys of faults as the member has them.
func keys(ctx context.Context, c *clientv3.Client) (any, error) {
	r, err := c.Get(ctx, "/wreck/", clientv3.WithPrefix(), clientv3.WithSerializable())
	if err != nil {
		return nil, err
	}
	return fmt.Sprint(r.Count, " keys"), nil
}

// members lists the members: "3 members; demo-etcd-1 learner=false [http://…]; …".
func members(ctx context.Context, c *clientv3.Client) (any, error) {
	r, err := c.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return nil, err
	}
	text := fmt.Sprint(len(r.Members), " members")
	for _, m := range r.Members {
		text += fmt.Sprintf("; %s learner=%t %s", m.Name, m.IsLearner, m.PeerURLs)
	}
	return text, nil
}

func status(ctx context.Context, c *clientv3.Client) (any, error) {
	r, err := c.Status(ctx, c.Endpoints()[0])
	if err != nil {
		return nil, err
	}
	return fmt.Sprintf("etcd %s downgrade=%t", r.Version, r.DowngradeInfo.GetEnabled()), nil
}

var serves = answers(1, "^written", put)

func hasMembers(n int) fact { return answers(1, fmt.Sprint("^", n, " members"), members) }

func runsRelease(release string) fact { return answers(1, "^etcd "+release, status) }

// differ says that the first two members give different answers, and no error.
func differ(ask func(context.Context, *clientv3.Client) (any, error)) fact {
	return func(ctx context.Context, b *box) error {
		var got []string
		note := func(ctx context.Context, c *clientv3.Client) (any, error) {
			answer, err := ask(ctx, c)
			got = append(got, fmt.Sprint(answer))
			return "answered", err
		}
		err := errors.Join(answers(1, "^answered", note)(ctx, b), answers(2, "^answered", note)(ctx, b))
		if err == nil && got[0] == got[1] {
			return fmt.Errorf("both answer %s", got[0])
		}
		return err
	}
}

// reboot is a fact that always holds: it reboots the first host.
func reboot(_ context.Context, b *box) error {
	b.run(0, "sandbox", "stop", first)
	b.run(0, "sandbox", "start", first)
	return nil
}

// inFile looks at a file below the folder of the sandbox.
func inFile(name, pattern string) fact {
	return matches(pattern, func(_ context.Context, b *box) (string, error) {
		text, err := os.ReadFile(filepath.Join(b.open().Dir, name))
		return string(text), err
	})
}

// prints looks at the output of a command.
func prints(pattern string, args ...string) fact {
	return matches(pattern, func(_ context.Context, b *box) (string, error) { return b.run(0, args...), nil })
}
