package sandbox_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestOldestVersion chooses what hosts begin with where the path of etcd has a place for the
// version.
func TestOldestVersion(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{"3.10.0/etcd-3.10.0", "3.5.9/etcd-3.5.9", "3.5.35/etcd-3.5.35", "3.4.1/etcd-3.5.1", "3.4/etcd-3.4", "3.6.0-rc.1/etcd-3.6.0-rc.1"} {
		p := filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte("#!/bin/sh\nexit 1\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for since, want := range map[string]string{"": "3.5.9", "3.5.0": "3.5.9", "3.6.0": "3.10.0"} {
		s, err := sandbox.Up(t.Context(), sandbox.Options{
			Dir: filepath.Join(t.TempDir(), "box"), Spares: 1, Etcd: filepath.Join(dir, "{version}", "etcd-{version}"), Since: since,
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Hosts()[0]; got.Version != want || got.Etcd != filepath.Join(dir, "{version}", "etcd-{version}") {
			t.Errorf("since %q: got etcd %s at %s, want %s", since, got.Version, got.Etcd, want)
		}
		if err := s.Down(t.Context(), false); err != nil {
			t.Error(err)
		}
	}
}

// TestSeed has a member begin with a quota and with data that is there before its first start.
func TestSeed(t *testing.T) {
	for _, debian := range []bool{false, true} {
		var seeded sandbox.NewMember
		s, err := sandbox.Up(t.Context(), sandbox.Options{
			Dir: filepath.Join(t.TempDir(), "box"), Members: 1, Spares: 1, Debian: debian, Quota: 123 << 20,
			Seed: func(_ context.Context, m sandbox.NewMember) error {
				seeded = m
				return os.Mkdir(m.DataDir, 0o700)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		if want := "demo-etcd-1=" + s.Hosts()[0].PeerURL(); seeded.Name != "demo-etcd-1" || seeded.InitialCluster != want || seeded.Token != "demo-etcd-token" {
			t.Errorf("got %+v", seeded)
		}
		if _, err := os.Stat(filepath.Join(seeded.DataDir, "member", "snap", "db")); err != nil {
			t.Errorf("etcd has its data elsewhere: %v", err)
		}
		resp, err := http.Get(s.Hosts()[0].ClientURL() + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || !strings.Contains(string(text), "etcd_server_quota_backend_bytes 1.28974848e+08") {
			t.Errorf("the member has another quota: %v", err)
		}
		if err := s.Down(t.Context(), false); err != nil {
			t.Error(err)
		}
	}
}
