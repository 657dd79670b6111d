package nextstart

import (
	"strings"
	"testing"
)

func TestConflicts(t *testing.T) {
	for _, c := range []struct {
		set, changed, want string
	}{
		{"heartbeat-interval=500", "heartbeat-interval", "at least 5 times"},
		{"heartbeat-interval=500 election-timeout=5000", "heartbeat-interval", ""},
		{"election-timeout=60000", "election-timeout", "at most 50000"},
		{"heartbeat-interval=500", "log-level", ""},
		{"peer-cert-allowed-cn=a peer-cert-allowed-hostname=b", "peer-cert-allowed-cn", "only one of"},
		{"tls-min-version=TLS1.3 cipher-suites=x", "tls-min-version", "refuses cipher-suites"},
		{"tls-min-version=TLS1.3 tls-max-version=TLS1.2", "tls-max-version", "is above"},
		{"auto-compaction-mode=revision auto-compaction-retention=1h", "auto-compaction-mode", "a number of revisions"},
		{"auto-compaction-mode=revision auto-compaction-retention=1000", "auto-compaction-mode", ""},
		{"enable-log-rotation=true log-outputs=stderr", "enable-log-rotation", "exactly one file"},
		{"cert-file=a", "cert-file", "belong together"},
		{"max-learners=1 experimental-max-learners=1", "max-learners", "the same setting"},
	} {
		values := map[string]string{}
		for set := range strings.FieldsSeq(c.set) {
			flag, value, _ := strings.Cut(set, "=")
			values[flag] = value
		}
		got, _ := FindConflict(func(flag string) string { return values[flag] }, strings.Fields(c.changed))
		if !strings.Contains(got, c.want) || got != "" && c.want == "" {
			t.Errorf("%s: got %q, want %q", c.set, got, c.want)
		}
	}
}
