package probe

import (
	"os"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func TestIsUnchangedSince(t *testing.T) {
	const env, dropin = "/etc/default/etcd", "/etc/systemd/system/etcd.service.d/a.conf"
	for name, c := range map[string]struct {
		change func(h *Host, root string) error
		want   bool
	}{
		"nothing":           {func(*Host, string) error { return nil }, true},
		"an edit":           {func(_ *Host, root string) error { return os.WriteFile(root+env, []byte("\n"), 0o600) }, false},
		"a removed drop-in": {func(_ *Host, root string) error { return os.Remove(root + dropin) }, false},
		"a pending reload":  {func(h *Host, _ string) error { h.Unit.NeedDaemonReload = true; return nil }, false},
	} {
		h := newHost(t, "etcd.service", "", env[1:], "", dropin[1:], "")
		h.Unit.Name, h.Unit.EnvironmentFiles, h.Unit.ExecStart = "etcd.service", []string{env}, [][]string{{"/nowhere/etcd"}}
		var err error
		if h.Start, err = etcdunit.Read(t.Context(), h.Reader, h.Unit); err != nil {
			t.Fatal(err)
		}
		const tick = 25 * time.Millisecond // the kernel takes the times of files from a coarse clock
		time.Sleep(tick)
		begun := time.Now()
		time.Sleep(tick)
		if err := c.change(&h, h.Reader.(folder).root); err != nil {
			t.Fatal(err)
		}
		if got := h.IsUnchangedSince(t.Context(), begun); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestErrorsHaveTheirTime(t *testing.T) {
	at := time.Date(2026, 1, 2, 4, 4, 5, 0, time.FixedZone("CET", 3600))
	got := listErrors([]conn.JournalEntry{{Time: at, Message: `{"level":"warn","msg":"probe","error":"proxy"}`}}, at)
	if want := "[2026-01-02 03:04:05 UTC] probe: proxy"; len(got) != 1 || got[0] != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
