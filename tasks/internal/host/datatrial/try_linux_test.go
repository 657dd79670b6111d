package datatrial

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/onhost"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestNoVerdictWithoutEtcd(t *testing.T) {
	failing, err := os.ReadFile("/bin/false")
	must(t, err)
	for name, c := range map[string]struct {
		file, content string
		maxBytes      int64
		want          Outcome
		says          string
	}{
		"a script":            {"etcd", "#!/bin/sh\n", 0, NotTried, "never run"},
		"a launcher":          {"snap", string(failing), 0, NotTried, "never run"},
		"it fails in any way": {"etcd", string(failing), 0, NotTried, "etcd"},
		"too much data":       {"etcd", string(failing), 1, Unfinished, "too large"},
	} {
		root := t.TempDir()
		must(t, os.WriteFile(root+"/"+c.file, []byte(c.content), 0o755), os.Symlink(c.file, root+"/etcd3"), os.WriteFile(root+"/0.wal", []byte("entries"), 0o600))
		q := Request{Data: "/", WAL: "/", Binary: "/etcd3", Timeout: time.Minute, MaxBytes: c.maxBytes}
		got := Try(t.Context(), onhost.Root(root), q, func(output []byte) string { return string(output) })
		left, err := filepath.Glob(filepath.Join(root, "etcdplay-*"))
		if got.Outcome != c.want || !strings.Contains(got.Why, c.says) || len(left) > 0 || err != nil {
			t.Errorf("%s: got %+v, and %v is left; want outcome %d", name, got, left, c.want)
		}
	}
}

// TestGenuineEtcd has each version judge its own data. Under root, that data belongs to another user.
func TestGenuineEtcd(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		binary, err := os.ReadFile(filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), version, "etcd"))
		if err != nil {
			t.Skipf("needs etcd %s: make etcds", version)
		}
		s, err := newWorkplace("", memberData{owner: syscall.Credential{Uid: 65534, Gid: 65534}})
		must(t, err)
		defer s.Close()
		data := s.work() + "/data"
		q := Request{Data: data, WAL: data + "/member/wal", Binary: s.work() + "/etcd", Commit: 4, Timeout: time.Minute}
		must(t, os.Mkdir(s.work(), 0o700), os.WriteFile(q.Binary, binary, 0o755), s.fill(t.Context()))
		output, err := s.runEtcd(t.Context(), q.Binary, "data", q.Commit)
		if errors.Is(err, os.ErrPermission) && os.Geteuid() != 0 {
			t.Skip("this user may not create namespaces")
		}
		if err != nil {
			t.Fatalf("etcd %s: %v\n%s", version, err, output)
		}
		expect := func(what string, want Outcome) {
			if got := Try(t.Context(), "", q, func(output []byte) string { return string(output) }); got.Outcome != want {
				t.Errorf("etcd %s, %s: got %+v, want outcome %d", version, what, got, want)
			}
		}
		must(t, os.WriteFile(data+"/member/snap/db", []byte("garbage"), 0o600))
		expect("a corrupt database", Refused)
		must(t, os.Remove(data+"/member/snap/db"))
		expect("no database", Starts)
		q.Commit, q.Timeout = 1000, time.Second
		expect("entries that it never applies", Unfinished)
	}
}
