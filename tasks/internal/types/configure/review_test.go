package configure

import (
	"strings"
	"testing"
)

func TestReviewSettings(t *testing.T) {
	for _, c := range []struct {
		urls, ca, retention string
		isOpen, grows       bool
	}{
		{"https://a:2379", "/ca.pem", "1h", false, false},
		{"https://a:2379", "", "1000", true, false},
		{"https://a:2379,http://127.0.0.1:2379", "/ca.pem", "0", true, true},
		{"https://a:2379", "/ca.pem", "0s", false, true},
	} {
		warnings := reviewSettings(map[string]string{"listen-client-urls": c.urls, "trusted-ca-file": c.ca, "auto-compaction-retention": c.retention}, false)
		got := strings.Join(warnings, " ")
		if strings.Contains(got, "without credentials") != c.isOpen || strings.Contains(got, "never compacts") != c.grows {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestReviewWithAuthentication(t *testing.T) {
	for v2, want := range map[string]string{"": "", "true": "The v2 API accepts writes"} {
		warnings := reviewSettings(map[string]string{"listen-client-urls": "http://a:2379", "auto-compaction-retention": "1h", "enable-v2": v2}, true)
		if got := strings.Join(warnings, " "); !strings.HasPrefix(got, want) || (want == "") != (got == "") {
			t.Errorf("enable-v2=%s: got %q, want %q", v2, got, want)
		}
	}
}
