package gather

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// slowHost has a disk for etcd that is not mounted. The scripts that contain word take long, and end with err.
type slowHost struct {
	conn.Reader
	word  string
	takes time.Duration
	err   error
}

func (slowHost) Name() string                                         { return "a" }
func (slowHost) ReadFile(context.Context, string) ([]byte, error)     { return nil, fs.ErrNotExist }
func (slowHost) Stat(context.Context, string) (conn.Info, error)      { return conn.Info{}, fs.ErrNotExist }
func (slowHost) ReadDir(context.Context, string) ([]conn.Info, error) { return nil, fs.ErrNotExist }
func (slowHost) FreeBytes(context.Context, string) (uint64, error)    { return 10 << 30, nil }
func (slowHost) Dial(context.Context, string) (net.Conn, error)       { return nil, net.ErrClosed }

func (slowHost) Journal(context.Context, conn.JournalQuery) ([]conn.JournalEntry, error) {
	return nil, nil
}

func (slowHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	time.Sleep(4 * time.Second)
	return conn.Unit{Name: name, LoadState: "loaded", ActiveState: "active", UnitFileState: "enabled", ExecStart: [][]string{{"/bin/etcd", "--data-dir=/data"}}}, nil
}

func (h slowHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	script := strings.Join(c.Argv, " ")
	if strings.Contains(script, h.word) {
		select {
		case <-time.After(h.takes):
			if h.err != nil {
				return conn.Result{}, h.err
			}
		case <-ctx.Done():
			return conn.Result{}, ctx.Err()
		}
	}
	if strings.Contains(script, "mountinfo") && strings.Contains(script, "fstab") {
		return conn.Result{Stdout: []byte("1\n/etc/fstab:1\n/data\n")}, nil
	}
	return conn.Result{}, nil
}

// TestSlowHost: a probe that is cut short does not count as one that has found nothing.
func TestSlowHost(t *testing.T) {
	for name, c := range map[string]struct {
		host slowHost
		want string
	}{
		"the mounts are slow": {slowHost{word: "fstab", takes: 3 * time.Second}, "disk-not-mounted"},
		"the mounts hang":     {slowHost{word: "fstab", takes: time.Hour}, "host-unread"},
		"the disks hang":      {slowHost{word: "lsblk", takes: time.Hour}, "host-unread"},

		"the connection ends at the mounts": {slowHost{word: "fstab", err: conn.ErrUnreachable}, "host-unread"},
		"the connection ends at the disks":  {slowHost{word: "lsblk", err: conn.ErrUnreachable}, "host-unread"},
		"sshd refuses at the disks":         {slowHost{word: "lsblk", err: conn.ErrRefused}, "host-unread"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, specs := healthy(3), []engine.HostSpec{{Name: "a"}}
				l := engine.Look{Cluster: f.Client, At: func(context.Context, string) (conn.Reader, error) { return c.host, nil }}
				g := &Reading{Facts: facts.Facts{Examination: f.Examination}, look: l, options: Options{Hosts: specs}}
				g.readHosts(t.Context(), l)
				f.Hosts[0] = g.Facts.Hosts[0]
				if c.host.word == "lsblk" {
					g.examineHosts(t.Context(), facts.Focus{AllHosts: true})
				}
				if found := diagnose.Judge(f).Findings; !slices.ContainsFunc(found, func(f *diagnose.Finding) bool { return f.Code == c.want && f.About == "a" }) {
					t.Errorf("got %+v, want %s", found, c.want)
				}
			})
		})
	}
}

// sparcHost has an architecture for which there is no etcdplay.
type sparcHost struct{ slowHost }

func (sparcHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	if strings.Contains(strings.Join(c.Argv, " "), "uname -m") {
		return conn.Result{Stdout: []byte("Linux\nsparc64\n")}, nil
	}
	return conn.Result{}, nil
}

func TestImpossibleRestoreIsWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := healthy(3)
		l := engine.Look{Cluster: f.Client, At: func(context.Context, string) (conn.Reader, error) { return sparcHost{}, nil }}
		g := &Reading{look: l, options: Options{Hosts: []engine.HostSpec{{Name: "a"}}}}
		g.readHosts(t.Context(), l)
		f.Hosts[0] = g.Facts.Hosts[0]
		warns := func(f *diagnose.Finding) bool { return f.Code == "repair-refused" && f.Level == diagnose.Warning }
		if found := diagnose.Judge(f).Findings; !slices.ContainsFunc(found, warns) {
			t.Errorf("got %+v, want the warning repair-refused", found)
		}
	})
}

// TestUnreadHostIsJudgedByItsError gives each error the text of another one.
func TestUnreadHostIsJudgedByItsError(t *testing.T) {
	for _, c := range []struct {
		err     error
		why     string
		passing bool
	}{
		{fmt.Errorf("dial: %w", context.DeadlineExceeded), "reworded", true},
		{errors.New(noAnswer), noAnswer, false},
		{conn.ErrUnreachable, "some checks timed out", false},
	} {
		f := healthy(3)
		f.Client.Unit = "etcd.service"
		f.Hosts[1] = &facts.Host{Name: "b", Why: c.why, Unread: classifyUnread(c.err)}
		got := diagnose.Judge(f).Findings
		if len(got) != 1 || got[0].Passing != c.passing {
			t.Errorf("%v: got %+v, want one fault with Passing %t", c.err, got, c.passing)
		}
	}
}

func TestSetupValuesAreHidden(t *testing.T) {
	a := facts.Setup{"$TOKEN": {Value: "hunter2", Text: "token"}, "$SAME": {Value: "hunter3", Text: "same"}, "file": {Text: "file"}}
	b := facts.Setup{"$TOKEN": {Value: "hunter4", Text: "token"}, "$SAME": {Value: "hunter3", Text: "same"}}
	hideSetupValues([]*facts.Host{{Setup: a}, {Setup: b}})
	has, _ := a.Compare([]facts.Setup{b})
	if !slices.Equal(has, []string{"token"}) || strings.Contains(fmt.Sprint(a, b), "hunter") {
		t.Errorf("got the differences %q between %v and %v", has, a, b)
	}
}

// The keys of a and b have the sums 1 and 2. c has a damaged WAL, and an intact database.
func TestBreakTie(t *testing.T) {
	for sum, want := range map[uint32][]string{1: {"2"}, 2: {"1"}, 9: nil} {
		f := healthy(3)
		f.Cluster.Members[2].Health = world.Unhealthy
		f.Hosts[2].Data = &memberdata.Observation{Problem: "cannot read the WAL", KeysSum: sum}
		f.Data = &examine.Comparison{}
		breakTie(f.Examination, f.Hosts, func(m world.Member, _ int64) (uint32, error) { return uint32(m.ID[0] - '0'), nil })
		if !slices.Equal(f.Data.Different, want) {
			t.Errorf("sum %d: got %v, want %v", sum, f.Data.Different, want)
		}
	}
}
