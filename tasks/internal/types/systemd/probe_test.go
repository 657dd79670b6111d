package systemd

import (
	"cmp"
	"fmt"
	"net/netip"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func TestPlanOfProbes(t *testing.T) {
	step := func(purpose engine.Purpose, host string, args ...string) engine.Step {
		texts, values := map[string]string{}, map[string]cty.Value{}
		for pair := range slices.Chunk(args, 2) {
			texts[pair[0]], values[pair[0]] = pair[1], cty.StringVal(pair[1])
		}
		deed := engine.Deed{Purpose: purpose, Unit: texts["unit"], State: engine.UnitState(texts["state"]), Path: texts["path"]}
		deed.Edit.SetsMember = texts["member"] != ""
		return engine.Step{Type: cmp.Or(string(purpose), "exec"), Purpose: purpose, Deed: deed, Host: host, Args: cty.ObjectVal(values)}
	}
	write := func(file string, content cty.Value) engine.Step {
		return engine.Step{Type: "file", Deed: engine.Deed{File: file}, Host: "b", Args: cty.ObjectVal(map[string]cty.Value{"content": content})}
	}
	for _, c := range []struct{ unit, playbook, want string }{
		{"etcd.service", "stop remove move add configure start", "1 b:"},
		{"etcd.service", "remove stop page add configure start", "0 b:"},
		{"etcd.service", "stop remove-serving add configure start", "1 b:"},
		{"etcd.service", "remove add configure start remove add configure start", "0 b:4 b:"},
		{"etcd.service", "stop remove", ""},
		{"etcd.service", "add configure start remove add configure start remove", ""},
		{"etcd.service", "remove-serving stop add configure start", "0 b:the playbook removes a serving member.*"},
		{"etcd.service", "remove install add configure start", "0 b:a task of the type exec.*"},
		{"etcd.service", "remove add start", "0 b:no task of the type etcd_configure.*"},
		{"etcd.service", "remove add template start", "0 b:"},
		{"etcd.service", "remove add configure template start", "0 b:"},
		{"etcd.service", "remove add directory unknown-note template start", "0 b:"},
		{"etcd.service", "remove add directory template start", "0 b:a task of the type sets an owner.*"},
		{"etcd.service", "remove add open-directory note template start", "0 b:"},
		{"etcd.service", "remove add owned-directory note template start", "0 b:a task of the type sets an owner.*"},
		{"etcd.service", "remove add directory note template start", "0 b:a task of the type sets an owner.*"},
		{"etcd.service", "remove add configure unknown-template start", "0 b:no part of /etc/default/etcd is known.*"},
		{engine.StaticPod, "stop remove add configure start", "1 b:the kubelet.*"},
	} {
		steps := map[string]engine.Step{
			"stop":             step(engine.RunsUnit, "b", "unit", c.unit, "state", "masked"),
			"start":            step(engine.RunsUnit, "b", "unit", c.unit, "state", "started"),
			"remove":           step(engine.RemovesMember, ""),
			"remove-serving":   {Purpose: engine.RemovesMember, Interrupts: "b"},
			"add":              step(engine.AddsMember, ""),
			"move":             step(engine.MovesData, "b"),
			"configure":        step(engine.EditsSettings, "b", "member", "b"),
			"template":         write("/etc/default/etcd", cty.StringVal("ETCD_NAME=b")),
			"unknown-template": write("/etc/default/etcd", cty.UnknownVal(cty.String)),
			"unknown-note":     write("/etc/site/id", cty.UnknownVal(cty.String)),
			"directory":        step(engine.SetsOwner, "b", "path", "/etc/site"),
			"open-directory":   step(engine.SetsOwner, "b", "path", "/etc/site", "mode", "0755"),
			"owned-directory":  step(engine.SetsOwner, "b", "path", "/etc/site", "mode", "0755", "owner", "etcd"),
			"note":             write("/etc/site/note", cty.StringVal("note")),
			"install":          step("", "b"),
			"page":             step("", "localhost"),
		}
		var changes []engine.Step
		for name := range strings.FieldsSeq(c.playbook) {
			changes = append(changes, steps[name])
		}
		probes, got := prober{}.Plan(engine.Cluster{Unit: c.unit, EnvFile: "/etc/default/etcd"}, changes), ""
		for i := range changes {
			if p := probes[i]; p.Host != "" {
				got += fmt.Sprintf("%d %s:%s", i, p.Host, p.WhyNot)
			}
		}
		if !regexp.MustCompile("^" + c.want + "$").MatchString(got) {
			t.Errorf("%s: got %q, want %q", c.playbook, got, c.want)
		}
	}
}

func TestIdleStandIns(t *testing.T) {
	unit := etcdunit.File{Kind: etcdunit.Dropin, After: "ExecStartPre=/bin/rm -r /srv/${USED}"}
	for text, want := range map[string]string{
		"# member @\nA=1\n": "# member ?\nA=1\n",
		"ID=@\nA=1\n":       "A=1\n",
		"ID=\"a @\"\nA=1\n": "A=1\n",
		"ID=\"@\nA=1\"\n":   "ID=\"@\nA=1\"\n",
		"USED=@\n":          "USED=@\n",
	} {
		file := etcdunit.File{Kind: etcdunit.EnvironmentFile, After: strings.ReplaceAll(text, "@", engine.UnknownText)}
		if got := strings.ReplaceAll(withoutIdleStandIns(file, []etcdunit.File{unit, file}), engine.UnknownText, "@"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestMetricsPortCollisions(t *testing.T) {
	for _, c := range []struct {
		url, taken string
		want       bool
	}{
		{"http://10.0.0.1:2381", "10.0.0.1:2381", true},
		{"http://10.0.0.1:2381", "10.0.0.1:2382", false},
		{"http://10.0.0.1:2381", "127.0.0.1:2381", false},
		{"http://localhost:2381", "127.0.0.1:2381", true},
		{"http://10.0.0.1:2381", "0.0.0.0:2381", true},
		{"http://10.0.0.1:2381", "[::]:2381", true},
		{"http://[fd00::1]:2381", "0.0.0.0:2381", false},
		{"https://0.0.0.0:2381", "10.0.0.1:2381", true},
		{"unix://localhost:2381", "127.0.0.1:2381", false},
	} {
		wanted, isAddress := parseListenURL(c.url)
		if got := isAddress && collide(wanted, netip.MustParseAddrPort(c.taken)); got != c.want {
			t.Errorf("%s beside %s: got %t, want %t", c.url, c.taken, got, c.want)
		}
	}
}

// TestProbeScript runs probe.sh with a directory as the host's root.
func TestProbeScript(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("hosts run Linux")
	}
	const db = `"my data/member/snap/db"`
	for name, c := range map[string]struct{ before, meanwhile string }{
		"no directory":      {},
		"an empty database": {before: `mkdir -p "my data/member/snap"; : >` + db},
		"data":              {before: `mkdir -p "my data/member/snap"; echo keys >` + db},
		"a later edit":      {meanwhile: "echo mine >etc/env"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			run := func(script string, args ...string) string {
				t.Helper()
				cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
				cmd.Dir = root
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%.80s: %v\n%s", script, err, out)
				}
				return string(out)
			}
			const list = `find . -printf '%p %m\n' | sort; find . -type f -exec cat {} + | sort`
			run("mkdir etc run; echo old >etc/env; " + c.before)
			want, sum := run(list), conn.HashText("probe\n")
			run(hostshell.Owner+probeScript, "begin", "/etc/record", "/run/flag", "/my data", "", sum, "/etc/env", sum, "/etc/new.d/mask")
			run("[ -s " + db + " ] && ! flock -n " + db + " true")
			run("echo probe | tee etc/new.d/mask >etc/tmp; mv etc/tmp etc/env; " + c.meanwhile)
			for range 2 {
				run(hostshell.Owner+probeScript, "end", "/etc/record", "/run/flag", "ours")
			}
			run("rm etc/record")
			if c.meanwhile != "" {
				want = strings.Replace(want, "old", "mine", 1)
			}
			if got := run(list); got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
			run("[ ! -e " + db + " ] || flock -n " + db + " true")
		})
	}
}
