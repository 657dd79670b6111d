package etcdflags_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

func TestReplacement(t *testing.T) {
	for _, c := range []struct {
		release, set, want string // "" without a replacement, "?" if a person has to decide
	}{
		{"3.5", "debug=true", "log-level=debug"},
		{"3.5", "debug=false", ""},
		{"3.5", "log-package-levels=etcdserver=DEBUG", ""},
		{"3.5", "log-output=stdout", ""}, // 3.4 does not use it
		{"3.5", "log-output=stdout,/log", "log-outputs=stdout,/log"},
		{"3.5", "logger=capnslog", ""},
		{"3.5", "logger=zap", "logger=zap"},
		{"3.5", "experimental-backend-bbolt-freelist-type=array", "backend-bbolt-freelist-type=array"},
		{"3.5.35", "next-cluster-version-compatible=true", ""},
		{"3.5", "enable-v2=true", "enable-v2=true"},
		{"3.6", "enable-v2=true", "?"},
		{"3.6", "enable-v2=false", ""},
		{"3.6", "experimental-enable-v2v3=/v2", "?"},
		{"3.6", "experimental-enable-v2v3=", ""},
		{"3.6", "proxy=on", "?"},
		{"3.6", "proxy=off", ""},
		{"3.6", "proxy-read-timeout=5000", ""},
		{"3.6", "discovery-fallback=proxy", ""},
		{"3.6", "discovery-fallback=exit", "discovery-fallback=exit"},
		{"3.6", "v2-deprecation=not-yet", ""},
		{"3.6", "v2-deprecation=write-only-skip-check", "v2-deprecation=write-only-skip-check"},
		{"3.6", "auto-compaction-mode=", ""},
		{"3.6", "experimental-initial-corrupt-check=true", "experimental-initial-corrupt-check=true"},
		{"3.7", "experimental-initial-corrupt-check=true", "feature-gates=InitialCorruptCheck=true"},
		{"v3.7.3", "experimental-txn-mode-write-with-shared-buffer=false", "feature-gates=TxnModeWriteWithSharedBuffer=false"},
		{"3.7", "experimental-corrupt-check-time=5m", "corrupt-check-time=5m"},
		{"3.7", "discovery=https://discovery.etcd.io/x", "initial-cluster-state=existing"},
		{"3.7", "discovery=", ""},
		{"3.7", "discovery-proxy=http://proxy", ""},
		{"3.7", "image-tag=v3.6.16", "image-tag=v3.6.16"}, // ETCD_IMAGE_TAG is not etcd's
		{"3.6", "feature-gates=FastLeaseKeepAlive=true,InitialCorruptCheck=true", "feature-gates=InitialCorruptCheck=true"},
		{"3.6", "feature-gates=PriorityRequest=true", ""},
		{"3.5", "feature-gates=InitialCorruptCheck=true", "experimental-initial-corrupt-check=true"},
		{"3.5", "feature-gates=SetMemberLocalAddr=true", "?"},
		{"3.5", "corrupt-check-time=5m", "experimental-corrupt-check-time=5m"},
		{"3.5", "max-learners=1", ""},
		{"3.5", "max-learners=2", "?"},
		{"3.5", "log-format=console", ""},
		{"3.4", "socket-reuse-port=true", "?"},
		{"3.8", "discovery=x", "discovery=x"}, // not known yet
	} {
		flag, value, _ := strings.Cut(c.set, "=")
		settings := map[string]string{flag: value}
		changed, undecided := etcdflags.Translate(c.release, settings)
		maps.Copy(settings, changed)
		got := ""
		for flag, value := range settings {
			if value != "" {
				got += flag + "=" + value
			}
		}
		if len(undecided) > 0 {
			got = "?"
		}
		if got != c.want {
			t.Errorf("%s --%s: got %q, want %q", c.release, c.set, got, c.want)
		}
	}
}

func TestTranslate(t *testing.T) {
	for name, c := range map[string]struct {
		release       string
		settings      map[string]string
		want          map[string]string
		wantUndecided []string
	}{
		"gates are joined": {
			release: "3.7",
			settings: map[string]string{
				"name": "a", "feature-gates": "SetMemberLocalAddr=true",
				"experimental-enable-lease-checkpoint": "true", "experimental-enable-lease-checkpoint-persist": "true",
			},
			want: map[string]string{
				"feature-gates":                        "SetMemberLocalAddr=true,LeaseCheckpoint=true,LeaseCheckpointPersist=true",
				"experimental-enable-lease-checkpoint": "", "experimental-enable-lease-checkpoint-persist": "",
			},
		},
		"gates are separated": {
			release:  "3.5",
			settings: map[string]string{"feature-gates": "LeaseCheckpoint=true, LeaseCheckpointPersist=true,AllAlpha=false"},
			want:     map[string]string{"feature-gates": "", "experimental-enable-lease-checkpoint": "true", "experimental-enable-lease-checkpoint-persist": "true"},
		},
		// Release 3.5 ignores the variables that it does not know, and 3.6 refuses both.
		"both names": {
			release: "3.6",
			settings: map[string]string{
				"experimental-corrupt-check-time": "5m", "corrupt-check-time": "1m",
				"experimental-initial-corrupt-check": "true", "feature-gates": "InitialCorruptCheck=false",
			},
			want: map[string]string{
				"experimental-corrupt-check-time": "", "corrupt-check-time": "5m",
				"experimental-initial-corrupt-check": "", "feature-gates": "InitialCorruptCheck=true",
			},
		},
		"nothing to change": {release: "3.5", settings: map[string]string{"name": "a", "enable-v2": "true"}, want: map[string]string{}},
		"a person decides": {
			release: "3.6", settings: map[string]string{"enable-v2": "true", "proxy": "on", "proxy-read-timeout": "1"},
			want: map[string]string{"proxy-read-timeout": ""}, wantUndecided: []string{"enable-v2", "proxy"},
		},
		"the state is as wanted": {
			release: "3.7", settings: map[string]string{"discovery": "x", "initial-cluster-state": "existing"}, want: map[string]string{"discovery": ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, undecided := etcdflags.Translate(c.release, c.settings)
			if d := cmp.Diff(c.want, got); d != "" || !slices.Equal(undecided, c.wantUndecided) {
				t.Errorf("got undecided %q, want %q; changes (-want +got):\n%s", undecided, c.wantUndecided, d)
			}
		})
	}
}

// TestNeighbours gives each genuine etcd all flags of the release before and after it, as they
// are translated for it.
func TestNeighbours(t *testing.T) {
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS does not name the folder of genuine etcds; make test-all does")
	}
	values := map[string]string{ // of flags that take only some texts
		"v2-deprecation": "not-yet", "discovery-fallback": "proxy", "proxy": "off", "experimental-enable-v2v3": "", "enable-v2": "false",
		"initial-cluster-state": "existing", "feature-gates": "InitialCorruptCheck=true,CompactHashCheck=false,FastLeaseKeepAlive=true", "max-learners": "1",
	}
	for _, pair := range [][2]string{{"3.4", "3.5"}, {"3.5", "3.6"}, {"3.6", "3.7"}, {"3.7", "3.6"}, {"3.6", "3.5"}} {
		from, to := pair[0], pair[1]
		settings := map[string]string{}
		for _, flag := range etcdflags.Of(from) {
			value, ok := values[flag]
			switch kind := etcdflags.KindOf(flag); {
			case ok:
			case kind == etcdflags.Bool:
				value = "true"
			case kind == etcdflags.Duration:
				value = "5s"
			case kind != etcdflags.Text && kind != etcdflags.List:
				value = "7"
			case strings.HasSuffix(flag, "-urls"), flag == "cors":
				value = "http://10.0.0.1:1"
			default:
				value = "text"
			}
			settings[flag] = value
		}
		changed, undecided := etcdflags.Translate(to, settings)
		if len(undecided) > 0 {
			t.Errorf("%s to %s: undecided %q", from, to, undecided)
		}
		for flag := range settings {
			if _, done := changed[flag]; !done && !slices.Contains(etcdflags.Of(to), flag) {
				t.Errorf("%s to %s: --%s is left", from, to, flag)
			}
		}
		maps.Copy(settings, changed)
		argv := []string{"--version"}
		for _, flag := range slices.Sorted(maps.Keys(settings)) {
			if settings[flag] != "" {
				argv = append(argv, "--"+flag+"="+settings[flag])
			}
		}
		cmd := exec.Command(filepath.Join(etcds, to, "etcd"), argv...)
		cmd.Env = []string{}
		if out, err := cmd.CombinedOutput(); err != nil {
			line, _, _ := strings.Cut(string(out), "\n")
			t.Errorf("%s to %s: %v: %s", from, to, err, line)
		}
	}
}
