package configure

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

func TestSpell(t *testing.T) {
	for _, c := range []struct {
		flag, value  string
		want, inFile string
	}{
		{"quota-backend-bytes", "8GiB", "8589934592", "8589934592"},
		{"quota-backend-bytes", "8589934592", "8589934592", "8589934592"},
		{"quota-backend-bytes", "-1", "-1", "-1"},
		{"max-request-bytes", "1.5MiB", "1572864", "1572864"},
		{"bootstrap-defrag-threshold-megabytes", "100MiB", "100", "100"},
		{"experimental-bootstrap-defrag-threshold-megabytes", "100", "100", "100"},
		{"heartbeat-interval", "500ms", "500", "500"},
		{"election-timeout", "5s", "5000", "5000"},
		{"auth-token-ttl", "5m", "300", "300"},
		{"grpc-keepalive-interval", "5m", "5m", "300000000000"},
		{"client-cert-auth", "TRUE", "true", "true"},
		{"snapshot-count", "10000", "10000", "10000"},
		{"log-level", "debug", "debug", "debug"},
		{"auto-compaction-retention", "1", "1", "1"},
		{"auto-compaction-retention", "90m", "90m", "90m"},
		{"listen-metrics-urls", "https://[::]:2381", "https://[::]:2381", "https://[::]:2381"},
		{"log-outputs", "/var/log/my name.log", "/var/log/my name.log", "/var/log/my name.log"},
	} {
		if got, err := spell(c.flag, c.value, false); got != c.want || err != nil {
			t.Errorf("--%s=%s: got %q, %v, want %q", c.flag, c.value, got, err, c.want)
		}
		if got, err := spell(c.flag, c.value, true); got != c.inFile || err != nil {
			t.Errorf("%s: %s in a file: got %q, %v, want %q", c.flag, c.value, got, err, c.inFile)
		}
	}
	for _, c := range [][3]string{
		{"quota-backend-bytes", "much", "write a size"},
		{"bootstrap-defrag-threshold-megabytes", "1500kB", "only whole MiB"},
		{"heartbeat-interval", "0.5ms", "units of 1ms"},
		{"grpc-keepalive-interval", "30", "a duration with its unit"},
		{"client-cert-auth", "yes", "true or false"},
		{"snapshot-count", "10k", "a whole number"},
		{"log-level", "verbose", "one of debug, info"},
		{"auto-compaction-retention", "1d", "no unit for days"},
		{"auto-compaction-retention", "1h auto-compaction-mode=periodic", "put a comma before it"},
		{"snapshot-count", "5 --pre-vote", "put a comma before it"},
		{"snapshot-count", "-5", "not be negative"},
		{"grpc-keepalive-interval", "-5s", "not be negative"},
		{"listen-metrics-urls", "127.0.0.1:2381", "with scheme and port"},
		{"listen-metrics-urls", "http://[::1]:2381,http://db1:2381", "only on IP addresses"},
		{"cipher-suites", "ECDHE-RSA-AES128-GCM-SHA256", "does not know the cipher suite"},
		{"log-outputs", "default,stderr", "only on its own"},
		{"log-rotation-config-json", "{maxsize: 1}", "write JSON"},
		{"auth-token", "jwt", "with its options"},
	} {
		if got, err := spell(c[0], c[1], false); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("--%s=%s: got %q, %v, want %q", c[0], c[1], got, err, c[2])
		}
	}
}

// A conflict on a host is named with its file and line. The advice is left to the caller.
func TestConflictHasItsPlace(t *testing.T) {
	for name, layout := range layouts {
		if name == "script that reads variables" {
			continue // its settings have no known place
		}
		host, a := install("n2", layout.member), args{Settings: map[string]string{"election-timeout": "4321"}}
		l := look(host)
		s, err := observe(t.Context(), l, a)
		if err != nil || len(s.Edits) != 1 {
			t.Fatalf("%s: got %+v, %v", name, s, err)
		}
		host.files[s.Edits[0].Path] = strings.ReplaceAll(s.Edits[0].after, "4321", "200")
		c, err := etcdunit.ReadConfiguration(t.Context(), l.Host, a.unit(l.Cluster), dropinOf(l.Cluster))
		if err != nil {
			t.Fatal(err)
		}
		want := regexp.MustCompile(`^election-timeout \(200 ms\) [^.]* ms\), in .*` + regexp.QuoteMeta(s.Edits[0].Path) + `:\d+$`)
		if got := nextstart.LocateConflict(c.Start(), s.Settings); !want.MatchString(got) {
			t.Errorf("%s: got %q, want %s", name, got, want)
		}
	}
}

// TestSettingsAlone changes settings in each layout, and nothing of the membership.
func TestSettingsAlone(t *testing.T) {
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			host := install("n2", layout.member)
			a := args{Settings: map[string]string{
				"quota-backend-bytes": "4GiB", "auto-compaction-retention": "1", "grpc-keepalive-interval": "5m", "pre-vote": "true", "log-outputs": "stderr",
			}}
			s, err := observe(t.Context(), look(host), a)
			if err != nil || s.Problem != "" || len(s.Edits) == 0 || !s.Restart {
				t.Fatalf("got %+v, %v", s, err)
			}
			if !slices.Equal(s.Settings, []string{"auto-compaction-retention", "grpc-keepalive-interval", "log-outputs", "pre-vote", "quota-backend-bytes"}) {
				t.Errorf("got settings %q", s.Settings)
			}
			for _, e := range s.Edits {
				for line := range strings.Lines(e.before) {
					if !strings.Contains(strings.ToLower(line), "quota") && !strings.Contains(e.after, strings.TrimSpace(line)) {
						t.Errorf("%s lost %q:\n%s", e.Path, line, e.after)
					}
				}
				if strings.Contains(e.after, "pre-vote true") || strings.Contains(e.after, `pre-vote "true`) {
					t.Errorf("etcd would refuse the value after a blank:\n%s", e.after)
				}
				host.files[e.Path] = e.after
			}
			if s, err := observe(t.Context(), look(host), a); err != nil || len(s.Edits) > 0 || s.Problem != "" {
				t.Errorf("after the change: got %+v, %v", s, err)
			}
			for flag := range a.Settings {
				a.Settings[flag] = ""
			}
			s, err = observe(t.Context(), look(host), a)
			if err != nil || s.Problem != "" {
				t.Fatalf("got %+v, %v", s, err)
			}
			for _, e := range s.Edits {
				if strings.Contains(strings.ToLower(e.after), "pre-vote") || strings.Contains(e.after, "PRE_VOTE") {
					t.Errorf("the setting is still there:\n%s", e.after)
				}
			}
		})
	}
}

// TestYAML writes values of each kind as etcd reads them from its configuration file, where a
// duration is a number and a text is never one.
func TestYAML(t *testing.T) {
	files := maps.Clone(layouts["configuration file"].member)
	quoted := maps.Clone(files)
	quoted["/etc/etcd/etcd.yml"] = regexp.MustCompile(`(?m)^((?:name|\S+-urls|initial-\S+): )(.+)$`).ReplaceAllString(files["/etc/etcd/etcd.yml"], "$1'$2'")
	for _, files := range []map[string]string{files, quoted} {
		a := args{Settings: map[string]string{
			"auto-compaction-retention": "1", "grpc-keepalive-interval": "5m", "cipher-suites": "TLS_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "peer-cert-allowed-cn": "peer",
			"client-cert-auth": "true", "snapshot-count": "7", "pre-vote": "true",
		}}
		s, err := observe(t.Context(), look(install("n2", files)), a)
		if err != nil || len(s.Edits) != 1 {
			t.Fatalf("got %+v, %v", s, err)
		}
		for _, want := range []string{
			`auto-compaction-retention: ["']1["']`, "grpc-keepalive-interval: 300000000000\n", `cipher-suites: \["TLS_\w+","TLS_\w+"\]`, `allowed-cn: \["peer"\]`,
			"client-transport-security:\n  client-cert-auth: true\n", "snapshot-count: 7\n", "pre-vote: true\n",
		} {
			if !regexp.MustCompile(want).MatchString(s.Edits[0].after) {
				t.Errorf("%q is missing:\n%s", want, s.Edits[0].after)
			}
		}
	}
}

// TestNoKey refuses flags that etcd would ignore in its configuration file.
func TestNoKey(t *testing.T) {
	for layout, refused := range map[string]bool{"configuration file": true, "kubespray": false} {
		files := maps.Clone(layouts[layout].member)
		files["/etc/etcd/crl.pem"] = "list"
		for flag, value := range map[string]string{"client-crl-file": "/etc/etcd/crl.pem", "socket-reuse-port": "true"} {
			s, err := observe(t.Context(), look(install("n2", files)), args{Settings: map[string]string{flag: value}})
			if err != nil || strings.Contains(s.Problem, "has no key for "+flag) != refused || s.needed() == refused {
				t.Errorf("%s, %s: got %q, %v", layout, flag, s.Problem, err)
			}
		}
	}
}

// TestQuota compares a new quota with the database. Without the setting, etcd has one of 2 GiB.
func TestQuota(t *testing.T) {
	files := maps.Clone(layouts["configuration file"].member)
	files["/etc/etcd/etcd.yml"] = regexp.MustCompile(`quota-backend-bytes.*\n`).ReplaceAllString(files["/etc/etcd/etcd.yml"], "") + "quota-backend-bytes: 9000000000\n"
	w := &world.World{Cluster: world.Cluster{Known: true, Members: []world.Member{{Host: "n1", Size: 3 << 30}, {Host: "n2"}}}}
	for value, refused := range map[string]bool{"8192": true, "3GiB": true, "": true, "0": true, "4GiB": false, "-1": false} {
		a := args{Settings: map[string]string{"quota-backend-bytes": value}}
		s, err := observe(t.Context(), look(install("n2", files)), a)
		if got := guard("n2", a, s, w).Err(); err != nil || s.Problem != "" || (got != nil) != refused {
			t.Errorf("%q: got %v, %q, %v", value, got, s.Problem, err)
		}
	}
}

// TestMembershipIsRefused names the right way for settings that are not like others.
func TestMembershipIsRefused(t *testing.T) {
	for flag, want := range map[string]string{
		"name": "replace-member", "--data-dir": "move the data", "initial-cluster": "scale", "force-new-cluster": "recover-quorum-v3", "discovery-srv": "bootstrap",
	} {
		if err := check(args{Settings: map[string]string{flag: "x"}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flag, err, want)
		}
	}
	for state, ok := range map[string]bool{"existing": true, "new": false, "": true} {
		if err := check(args{Settings: map[string]string{"initial-cluster-state": state}}); (err == nil) != ok {
			t.Errorf("initial-cluster-state=%s: got %v", state, err)
		}
	}
	if err := check(args{Member: memberOf("n1"), Settings: map[string]string{"name": "x"}}); err != nil {
		t.Errorf("with a member: got %v", err)
	}
}

// TestUnsupported refuses a flag that the release on the host does not have, before any change.
func TestUnsupported(t *testing.T) {
	files := maps.Clone(layouts["container"].member) // of 3.5.16
	s, err := observe(t.Context(), look(install("n1", files)), args{Settings: map[string]string{"feature-gates": "A=true"}})
	if err != nil || !strings.Contains(s.Problem, "on n1, etcd 3.5 does not support --feature-gates. It was added in 3.6") {
		t.Errorf("got %q, %v", s.Problem, err)
	}
	s, err = observe(t.Context(), look(install("n1", layouts["kubespray"].member)), args{Settings: map[string]string{"trusted-ca-file": "/none.pem"}})
	if err != nil || !strings.Contains(s.Problem, "on n1, /none.pem does not exist") {
		t.Errorf("got %q, %v", s.Problem, err)
	}
}

func TestFeatureGates(t *testing.T) {
	for value, fits := range map[string]bool{"A=true,B=false": true, "A": false, "A=true,B=yes": false} {
		if _, err := spell("feature-gates", value, false); fits != (err == nil) {
			t.Errorf("%s: got %v", value, err)
		}
	}
}
