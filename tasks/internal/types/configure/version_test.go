package configure

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// newest are the versions that the genuine etcds have.
var newest = map[string]string{"3.4": "3.4.23", "3.5": "3.5.35", "3.6": "3.6.16", "3.7": "3.7.3"}

// differing returns a setting for each flag of a release that the other one does not take as it
// is, with values that nobody has to decide about.
func differing(from, to string) map[string]string {
	values := map[string]string{
		"v2-deprecation": "not-yet", "discovery-fallback": "proxy", "proxy": "off", "enable-v2": "false", "logger": "capnslog", "max-learners": "1",
		"feature-gates": "FastLeaseKeepAlive=true,InitialCorruptCheck=true,CompactHashCheck=false", "log-format": "json", "log-output": "stdout", skipSAN: "false",
	}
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
		default:
			value = "text"
		}
		if changed, undecided := etcdflags.Translate(to, map[string]string{flag: value}); len(changed) > 0 && len(undecided) == 0 {
			settings[flag] = value
		}
	}
	for flag := range settings {
		delete(settings, "experimental-"+flag) // etcd refuses both names
	}
	return settings
}

// change lets a host have the files that a task plans for it.
func change(t *testing.T, host tree, a args) state {
	t.Helper()
	s, err := observe(t.Context(), look(host), a)
	if err != nil || s.Problem != "" {
		t.Fatalf("got %q, %v", s.Problem, err)
	}
	for _, e := range s.Edits {
		host.files[e.Path] = e.after
	}
	return s
}

// TestVersion gives each layout all settings that the next release does not know, and then that
// release. The genuine etcd of it accepts what is left.
func TestVersion(t *testing.T) {
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS does not name the folder of genuine etcds; make test-all does")
	}
	for _, pair := range [][2]string{{"3.4", "3.5"}, {"3.5", "3.6"}, {"3.6", "3.7"}, {"3.7", "3.6"}, {"3.6", "3.5"}} {
		from, to := newest[pair[0]], newest[pair[1]]
		settings := differing(pair[0], pair[1])
		for name, layout := range layouts {
			t.Run(from+" to "+to+"/"+name, func(t *testing.T) {
				t.Parallel()
				host := install("n2", layout.member)
				for file, text := range host.files {
					host.files[file] = strings.ReplaceAll(text, "v3.5.16", "v"+from)
				}
				before := maps.Clone(host.files)
				change(t, host, args{Settings: settings, Version: &from})
				s := change(t, host, args{Version: &to})
				if !s.Restart || len(s.Edits) == 0 {
					t.Errorf("got %+v", s)
				}
				for flag := range settings {
					if !slices.Contains(s.Settings, flag) || !strings.Contains(strings.Join(s.steps, ", "), flag) {
						t.Errorf("%s is not named: %q, steps %q", flag, s.Settings, s.steps)
					}
				}
				for file, text := range before { // all else is as it was
					for line := range strings.Lines(strings.ReplaceAll(text, "v"+from, "v"+to)) {
						line = strings.TrimRight(line, "\n")
						changed := strings.Contains(line, "docker run") || strings.Contains(line, "ExecStart") || strings.Contains(line, "new") // which replaces the discovery
						if !changed && !strings.Contains(host.files[file], line) {
							t.Errorf("%s lost %q", file, line)
						}
					}
				}
				c, err := etcdunit.ReadConfiguration(t.Context(), host, "etcd.service", "20-member.conf")
				if err != nil {
					t.Fatal(err)
				}
				argv := []string{"--version"}
				file, _ := c.Value("config-file")
				for _, flag := range c.Flags() {
					value, _ := c.Value(flag)
					if _, expected := settings[flag]; expected && flag != "feature-gates" {
						t.Errorf("%s=%s is left", flag, value)
					}
					if file != "" && etcdflags.KindOf(flag) == etcdflags.Duration {
						value += "ns"
					}
					if etcdflags.IsKnown(flag) {
						argv = append(argv, "--"+flag+"="+value)
					}
				}
				program := tree{files: map[string]string{genuine: filepath.Join(etcds, pair[1], "etcd")}}
				if r, err := program.Query(t.Context(), conn.Command{Argv: append([]string{"etcd"}, argv...)}); err != nil || r.ExitCode != 0 {
					text, _, _ := strings.Cut(string(r.Stderr), "\n")
					t.Errorf("%v: %s", err, text)
				}
				if version, source, _ := c.Start().Version(t.Context(), host, nil); source != "/usr/local/bin/etcd --version does not print an etcd version" && source != "/usr/bin/etcd --version does not print an etcd version" && version != to {
					t.Errorf("got version %q of %s", version, source)
				}
				if s := change(t, host, args{Version: &to}); s.needed() || s.Restart {
					t.Errorf("after the change: got %+v", s)
				}
			})
		}
	}
}

// TestVersionAndSettings combines both: what the task is given has priority, and counts for the
// release that etcd will run.
func TestVersionAndSettings(t *testing.T) {
	files := maps.Clone(layouts["kubespray"].member)
	files["/etc/etcd.env"] += "ETCD_ENABLE_V2=true\nETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m\n"
	next, last := "v3.6.16", "3.7.3"
	for _, c := range []struct {
		version  *string
		settings map[string]string
		want     string // in the file
		problem  string
	}{
		{&next, nil, "", "on n1, ETCD_ENABLE_V2=true in /etc/etcd.env:12: etcd 3.6 does not support --enable-v2. 3.5 was the last version that had it, since later versions do not serve the v2 API"},
		{&next, map[string]string{"enable-v2": ""}, "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m\n", ""},
		{&last, map[string]string{"enable-v2": "", "feature-gates": "CompactHashCheck=true"}, "ETCD_CORRUPT_CHECK_TIME=5m\n", ""},
		{&last, map[string]string{"enable-v2": "", "experimental-corrupt-check-time": "1m"}, "", "on n1, etcd 3.7 does not support --experimental-corrupt-check-time. Write --corrupt-check-time"},
		{nil, map[string]string{"quota-backend-bytes": "1GiB"}, "ETCD_ENABLE_V2=true\n", ""},
	} {
		s, err := observe(t.Context(), look(install("n1", files)), args{Version: c.version, Settings: c.settings})
		if err != nil || !strings.Contains(s.Problem, c.problem) || s.Problem != "" && c.problem == "" {
			t.Fatalf("%v: got %q, %v; want %q", c.settings, s.Problem, err, c.problem)
		}
		if c.problem == "" && (len(s.Edits) != 1 || !strings.Contains(s.Edits[0].after, c.want)) {
			t.Errorf("%v: got %+v; want %q", c.settings, s.Edits, c.want)
		}
	}
}

// TestVersionBesideConfigFile refuses a flag that etcd ignores beside a configuration file, and
// that the next release does not start with.
func TestVersionBesideConfigFile(t *testing.T) {
	files := maps.Clone(layouts["configuration file"].member)
	files[unitFile] = strings.Replace(files[unitFile], "etcd.yml", "etcd.yml --proxy=off", 1)
	version := "3.6.16"
	s, err := observe(t.Context(), look(install("n1", files)), args{Version: &version})
	if err != nil || !strings.Contains(s.Problem, "on n1, etcd 3.6 does not support --proxy") {
		t.Errorf("got %q, %v", s.Problem, err)
	}
}

// TestVersionWithoutKey refuses to lose a setting that an older release has as a flag only.
func TestVersionWithoutKey(t *testing.T) {
	files := maps.Clone(layouts["configuration file"].member)
	files["/etc/etcd/etcd.yml"] += "peer-transport-security:\n  skip-client-san-verification: true\n"
	version := "3.5.35"
	s, err := observe(t.Context(), look(install("n1", files)), args{Version: &version})
	if err != nil || !strings.Contains(s.Problem, "skip-client-san-verification=true in /etc/etcd/etcd.yml:11: etcd 3.5 does not read this") {
		t.Errorf("got %q, %v", s.Problem, err)
	}
}

// TestInterrupted finds the rest of a change after the first of two files was written.
func TestInterrupted(t *testing.T) {
	files := map[string]string{
		unitFile:        "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd --experimental-initial-corrupt-check --name=n1\n",
		"/etc/etcd.env": "ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED=true\nETCD_DATA_DIR=/d\n",
	}
	version := "3.7.3"
	whole, host := install("n1", files), install("n1", files)
	s := change(t, whole, args{Version: &version})
	if len(s.Edits) != 2 {
		t.Fatalf("got %+v", s.Edits)
	}
	host.files[s.Edits[0].Path] = s.Edits[0].after
	if found, _, err := settle(t.Context(), look(host), args{Version: &version}, s); found != engine.Partial || err != nil {
		t.Errorf("got %s, %v", found, err)
	}
	change(t, host, args{Version: &version})
	if !maps.Equal(host.files, whole.files) {
		t.Errorf("got %q, want %q", host.files, whole.files)
	}
	if found, _, err := settle(t.Context(), look(host), args{Version: &version}, s); found != engine.Done || err != nil {
		t.Errorf("after the change: got %s, %v", found, err)
	}
}

func TestCheckVersion(t *testing.T) {
	for version, want := range map[string]string{"3.6.16": "", "v3.7.3": "", "3.6": "a full version", "latest": "a full version", "3.9.0": "not known"} {
		if err := check(args{Version: &version}); err == nil != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", version, err, want)
		}
	}
	version := "3.6.16"
	if err := check(args{Version: &version, Member: memberOf("n1")}); err == nil {
		t.Error("a version is accepted together with a member")
	}
}
