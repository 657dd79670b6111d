package configure

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// TestSensitiveSettings has hosts that get their first settings.
func TestSensitiveSettings(t *testing.T) {
	sensitive := map[string]bool{"settings": true}
	for name, c := range map[string]struct {
		unit  string
		want  conn.Attr
		warns bool
	}{
		"environment file":   {"EnvironmentFile=-/etc/etcd.env\nExecStart=/usr/bin/etcd", conn.Attr{Mode: 0o600}, false},
		"configuration file": {"ExecStart=/usr/bin/etcd --config-file=/etc/etcd.yml", conn.Attr{Mode: 0o600, Owner: "etcd"}, false},
		"unit":               {"ExecStart=/usr/bin/etcd --name=n4", conn.Attr{Mode: 0o640}, true},
	} {
		l := look(install("n4", map[string]string{unitFile: "[Service]\n" + c.unit + "\n"}))
		l.Cluster.Layout, l.Cluster.EnvFile, l.Cluster.User = "debian", "/etc/etcd.env", "etcd"
		s, err := observe(t.Context(), l, args{Member: memberOf("n4"), Bootstraps: true})
		if err != nil || len(s.Edits) != 1 {
			t.Fatalf("%s: got %+v, %v", name, s, err)
		}
		if got := s.Edits[0].chooseAttr(l); got != s.Edits[0].Attr {
			t.Errorf("%s: without a secret, got %+v", name, got)
		}
		l.Sensitive = sensitive
		warnings := warnOfReadableSecrets(engine.Planning{Sensitive: sensitive}, s)
		if got := s.Edits[0].chooseAttr(l); got != c.want || (len(warnings) > 0) != c.warns {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, warnings, c.want)
		}
	}
}
