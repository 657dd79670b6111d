package etcdflags_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

// listed is the flags that an etcd's help text has, and knows says whether the
// program takes one.
func listed(t *testing.T, etcd string) []string {
	t.Helper()
	out, err := exec.Command(etcd, "--help").CombinedOutput()
	if err != nil && len(out) == 0 {
		t.Fatal(err)
	}
	var names []string
	for _, m := range regexp.MustCompile(`(?m)^ *--?([a-z][a-z0-9-]*)`).FindAllStringSubmatch(string(out), -1) {
		names = append(names, m[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func takes(t *testing.T, etcd, flag string) bool {
	t.Helper()
	cmd := exec.Command(etcd, "--"+flag+"=", "--version")
	cmd.Env = []string{}
	out, _ := cmd.CombinedOutput() // an unsuitable value is an error too
	return !strings.Contains(string(out), "flag provided but not defined")
}

// TestGenuine holds the table against the genuine programs. Their help texts
// list most flags; what differs is asked of the program itself.
func TestGenuine(t *testing.T) {
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS does not name the folder of genuine etcds; make test-all does")
	}
	for _, release := range etcdflags.Releases() {
		t.Run(release, func(t *testing.T) {
			etcd := filepath.Join(etcds, release, "etcd")
			help, ours := listed(t, etcd), etcdflags.Of(release)
			if len(help) < 70 {
				t.Fatalf("the help text has %d flags: %v", len(help), help)
			}
			for _, f := range help {
				if !slices.Contains(ours, f) && takes(t, etcd, f) {
					t.Errorf("etcd takes --%s, and the table does not have it", f)
				}
			}
			for _, f := range ours {
				if !slices.Contains(help, f) && !takes(t, etcd, f) {
					t.Errorf("the table has --%s, and etcd does not take it", f)
				}
			}
		})
	}
}

func TestRelease(t *testing.T) {
	for version, want := range map[string]string{"v3.6.11-amd64": "3.6", "3.4.23": "3.4", "3.7": "3.7", "v3.5": "3.5"} {
		if got, ok := etcdflags.Release(version); got != want || !ok {
			t.Errorf("%q: %q, %v, want %q", version, got, ok, want)
		}
	}
	for _, version := range []string{"", "latest", "3", "2.3.8", "3.8.0", "v4.0.0"} {
		if got, ok := etcdflags.Release(version); ok {
			t.Errorf("%q is taken for %q", version, got)
		}
	}
}

func TestSince(t *testing.T) {
	for _, c := range []struct{ version, flag, want string }{
		{"3.5.7", "listen-client-http-urls", "3.5.8"},
		{"v3.5.8-amd64", "listen-client-http-urls", ""},
		{"3.5.15", "experimental-compaction-sleep-interval", "3.5.16"},
		{"3.4.9", "unsafe-no-fsync", "3.4.10"},
		{"3.4.45", "listen-client-http-urls", ""},
		{"3.5.0", "name", ""},
		{"3.6.0", "tls-min-version", ""},
		{"3.5", "tls-min-version", ""},
		{"3.3.12", "tls-min-version", ""},
	} {
		if got := etcdflags.Since(c.version, c.flag); got != c.want {
			t.Errorf("%s --%s: %q, want %q", c.version, c.flag, got, c.want)
		}
	}
	if !etcdflags.Has("3.4", "listen-client-http-urls") {
		t.Error("3.4 is said not to have a flag that a patch release added")
	}
}

func TestAdvice(t *testing.T) {
	for _, c := range []struct{ release, flag, want string }{
		{"3.7", "experimental-compaction-batch-limit", "Write --compaction-batch-limit: it is no longer experimental."},
		{"3.7", "experimental-initial-corrupt-check", "Write --feature-gates=InitialCorruptCheck=true."},
		{"3.5", "compact-hash-check-time", "Write --experimental-compact-hash-check-time: it is still experimental in 3.5."},
		{"3.6", "enable-v2", "3.5 was the last version that had it, since later versions do not serve the v2 API; remove it once no client needs that API."},
		{"3.6", "proxy", "3.5 was the last version that had it; run etcd grpc-proxy instead, and remove the flag."},
		{"3.6", "proxy-read-timeout", "3.5 was the last version that had it; remove it."},
		{"3.5", "max-learners", "3.5 allows only one learner; promote or remove the others, then remove the flag."},
		{"3.7", "discovery", "3.6 was the last version that had it; remove it."},
		{"3.4", "feature-gates", "It was added in 3.6; remove it, or run that version."},
		{"3.6", "quota-backend-byte", "Did you mean --quota-backend-bytes?"},
		{"3.6", "hearbeat-interval", "Did you mean --heartbeat-interval?"},
		{"3.5", "ca-file", "No etcd version since 3.4 has it; remove it."},
	} {
		if etcdflags.Has(c.release, c.flag) {
			t.Errorf("%s is said to have --%s", c.release, c.flag)
		}
		if got := etcdflags.Advice(c.release, c.flag); got != c.want {
			t.Errorf("%s --%s: %q, want %q", c.release, c.flag, got, c.want)
		}
	}
	if !etcdflags.Has("3.8", "anything") {
		t.Error("a release that is not in the table refuses a flag")
	}
}

// TestKinds asks the genuine programs whether their flags take values of the kinds in the table,
// those of one kind at once.
func TestKinds(t *testing.T) {
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS does not name the folder of genuine etcds; make test-all does")
	}
	refused := regexp.MustCompile(`^invalid .* for (?:flag )?-([a-z0-9-]+): (.*)`)
	for _, release := range etcdflags.Releases() {
		of := map[string][]string{}
		for _, flag := range etcdflags.Of(release) {
			value := "7"
			switch etcdflags.KindOf(flag) {
			case etcdflags.Text, etcdflags.List:
				value = "any text"
			case etcdflags.Bool:
				value = "true"
			case etcdflags.Duration:
				value = "5s"
			}
			of[value] = append(of[value], "--"+flag+"="+value)
		}
		for value, flags := range of {
			for {
				cmd := exec.Command(filepath.Join(etcds, release, "etcd"), append(slices.Clone(flags), "--version")...)
				cmd.Env = []string{}
				out, err := cmd.CombinedOutput()
				if err == nil {
					break
				}
				why := refused.FindStringSubmatch(string(out))
				if why == nil || value != "any text" || strings.HasSuffix(why[2], "parse error") {
					t.Errorf("etcd %s refuses %q: %s", release, value, out)
					break
				}
				// It takes only certain texts.
				flags = slices.DeleteFunc(flags, func(f string) bool { return f == "--"+why[1]+"="+value })
			}
		}
	}
}
