package save

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestSaveTLS saves from a member that speaks TLS only, with the files that the
// inventory names.
func TestSaveTLS(t *testing.T) {
	t.Parallel()
	s := snaptest.Start(t, t.TempDir(), func(cfg *embed.Config) {
		cfg.ClientAutoTLS, cfg.SelfSignedCertValidity = true, 1
		for _, urls := range []*string{&cfg.ListenClientUrls[0].Scheme, &cfg.AdvertiseClientUrls[0].Scheme} {
			*urls = "https"
		}
	})
	s.Client = strings.Replace(s.Client, "http:", "https:", 1)
	ca := filepath.Join(s.Dir, "fixtures", "client", "cert.pem")
	if _, err := os.Stat(ca); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		files engine.TLS
		want  string
	}{
		"with the right CA":      {engine.TLS{CAFile: ca}, ""},
		"with no CA":             {engine.TLS{}, "certificate"},
		"with a CA that is none": {engine.TLS{CAFile: "/proc/version"}, "ca_file has no certificate"},
		"with a missing file":    {engine.TLS{CAFile: "/nonexistent"}, "client certificates"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, err := direct.Of(t.Context(), engine.Look{Cluster: engine.Cluster{TLS: c.files}}, s.Client)
			if err == nil {
				q := saveRequest{Source: from, Path: filepath.Join(t.TempDir(), "backup.db"), Run: "run"}
				_, err = saveSnapshot(snaptest.Within(t, time.Minute), "", q, snaptest.Dialer, func(int64, int64) {}, readPages)
			}
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q in it", err, c.want)
			}
		})
	}
}
