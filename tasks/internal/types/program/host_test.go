package program_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/binarytest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/program"
)

// answering is a host whose file systems are as it says.
type answering struct {
	*machine
	prelude  string // shell functions that replace programs
	readOnly bool
}

func (a answering) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if len(c.Argv) > 2 && c.Argv[1] == "-c" {
		if a.readOnly {
			c.Argv[2] = strings.ReplaceAll(c.Argv[2], "[ ! -w ", "[ ! -p ")
		}
		c.Argv = append([]string{c.Argv[0], "-c", a.prelude + c.Argv[2]}, c.Argv[3:]...)
	}
	return a.machine.Query(ctx, c)
}

// TestRefusedHosts refuses a host that cannot take the program, before anything is sent.
func TestRefusedHosts(t *testing.T) {
	source := t.TempDir() + "/etcd"
	write(t, source, string(stub(t, "3.6.16")))
	for name, c := range map[string]struct{ tree, prelude, want string }{
		"no space":          {"/etcd 3.5.35", `stat() { printf '0\t4096\text2/ext3\n'; }` + "\n", " has 0 B free, and the new binaries need "},
		"shared":            {"/etcd 3.5.35", `stat() { printf '99999\t4096\tnfs\n'; }` + "\n", "is on a file system of the type nfs, so other hosts may start etcd from there too"},
		"read-only":         {"/etcd 3.5.35", "id() { echo 0; }\n", " on n1 is read-only. change the unit to start etcd from a writable directory"},
		"no permission":     {"/etcd 3.5.35", "id() { echo 1000; }\n", "the login user has no permission to write to "},
		"another run":       {"/etcd 3.5.35\n/etcd-3.4.45.old-20200101T000000Z-abcd 3.4.45", "", "run 20200101T000000Z-abcd has replaced "},
		"not etcd":          {"/etcd -> /bin/true\n/bin/true nothing", "", "does not print its version like etcd does"},
		"starts a script":   {"", "", " is a script, which does not show the etcd that it starts"},
		"nothing to change": {"/etcd 3.6.16", "id() { echo 0; }\n", ""},
	} {
		dir := t.TempDir()
		tree(t, dir, c.tree)
		if name == "not etcd" {
			write(t, dir+"/bin/true", strings.Replace(string(stub(t, "1")), "etcd Version", "Version", 1))
		}
		if name == "starts a script" {
			write(t, dir+"/etcd", "#!/usr/bin/python3\n")
		}
		before := list(t, dir)
		_, _, err := run(t, program.Program(), answering{newMachine(t, dir+"/etcd"), c.prelude, strings.HasPrefix(c.prelude, "id")}, nil, install("3.6.16", source))
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		if got := list(t, dir); got != before {
			t.Errorf("%s: the host has\n%s", name, got)
		}
	}
}

// TestDoesNotRun keeps the old program if the new one does not run on the host.
func TestDoesNotRun(t *testing.T) {
	dir := t.TempDir()
	tree(t, dir, "/etcd 3.5.35")
	source := dir + "/new"
	broken := stub(t, "3.6.16")
	copy(broken[64+56:], []byte{0, 0, 0, 0}) // no instruction
	write(t, source, string(broken))
	_, _, err := run(t, program.Program(), newMachine(t, dir+"/etcd"), nil, install("3.6.16", source))
	if err == nil || !strings.Contains(err.Error(), "the new binary reports the version none, not 3.6.16; it was not installed") {
		t.Errorf("got %v", err)
	}
	if got := list(t, dir); !strings.HasPrefix(got, "/etcd 3.5.35\n") {
		t.Errorf("the host has\n%s", got)
	}
}

// TestImage fetches the image of a container before the member is stopped, and refuses one of
// another version than the task's.
func TestImage(t *testing.T) {
	dir := t.TempDir()
	docker := dir + "/docker"
	write(t, docker, "#!/bin/sh\ncd "+dir+"\ncase $1 in\nimage) [ -e pulled ] ;;\npull) [ \"$2\" = quay.io/coreos/etcd:v3.6.16 ] && touch pulled || { echo no such image >&2; exit 1; } ;;\nesac\n")
	host := newMachine(t, docker, "run", "--name", "etcd", "quay.io/coreos/etcd:v3.6.16", "etcd")
	e := enginetest.Case{
		Host: host, Cluster: engine.Cluster{Unit: "etcd.service"}, Args: install("3.6.16", ""),
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
	}
	enginetest.Run(t, program.Program(), e)
	e.Already = true
	enginetest.Run(t, program.Program(), e)
	if _, _, err := run(t, program.Program(), host, nil, install("3.6.17", "")); err == nil || !strings.Contains(err.Error(), `starts an image of etcd 3.6.16, not 3.6.17. change it first, with a task etcd_configure with version = "3.6.17"`) {
		t.Errorf("another version: got %v", err)
	}
	host = newMachine(t, docker, "run", "quay.io/coreos/etcd:v3.6.17")
	write(t, docker, "#!/bin/sh\necho no such image >&2\nexit 1\n")
	if _, _, err := run(t, program.Program(), host, nil, install("3.6.17", "")); err == nil || !strings.Contains(err.Error(), "cannot fetch quay.io/coreos/etcd:v3.6.17: no such image") {
		t.Errorf("no image: got %v", err)
	}
}

// TestSendImages fetches the images of all versions while the unit still has the old one.
func TestSendImages(t *testing.T) {
	dir := t.TempDir()
	docker := dir + "/docker"
	write(t, docker, "#!/bin/sh\ncd "+dir+`
for image; do :; done
case $1 in
image) [ -e "$image" ] ;;
pull) [ "$image" != etcd:v3.7.9 ] && touch "$image" || { echo no such image >&2; exit 1; } ;;
esac`)
	host := newMachine(t, docker, "run", "etcd:v3.5.35-arm64", "etcd")
	args := install("3.6.16", "")
	args["also_images"] = cty.ListVal([]cty.Value{cty.StringVal("3.6.16"), cty.StringVal("3.7.3")})
	enginetest.Run(t, program.Send(), enginetest.Case{
		Host: host, Cluster: engine.Cluster{Unit: "etcd.service"}, Args: args,
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
	})
	for _, image := range []string{"etcd:v3.6.16-arm64", "etcd:v3.7.3"} {
		if _, err := os.Stat(dir + "/" + image); err != nil {
			t.Errorf("%s was not fetched", image)
		}
	}
	args["also_images"] = cty.ListVal([]cty.Value{cty.StringVal("3.7.9")})
	if _, _, err := run(t, program.Send(), host, nil, args); err == nil || !strings.Contains(err.Error(), "cannot fetch etcd:v3.7.9: no such image") {
		t.Errorf("no image: got %v", err)
	}
}

// TestSourceForContainer holds that only the default unit of a sandbox may leave a source unused.
func TestSourceForContainer(t *testing.T) {
	for comment, refused := range map[string]bool{"": true, "# etcd-member.service as Container Linux has it. In a sandbox RestartSec is 1s\n": false} {
		host := newMachine(t, "/usr/bin/rkt", "run", "quay.io/coreos/etcd:v3.6.16")
		write(t, host.file, comment+"[Service]\nExecStart="+strings.Join(host.command, " ")+"\n")
		_, summary, err := run(t, program.Program(), host, nil, install("3.6.16", "/srv/etcd"))
		switch {
		case refused && (err == nil || !strings.Contains(err.Error(), "starts a container")):
			t.Errorf("a container: got %v, want a refusal", err)
		case !refused && (err != nil || !strings.Contains(summary, "the source is not used")):
			t.Errorf("a sandbox: got %q, %v, want a plan without the source", summary, err)
		}
	}
}

// TestRunning says that etcd has to be restarted as long as its process has another version than
// the program, also if that is already in place.
func TestRunning(t *testing.T) {
	dir, from, to := t.TempDir(), release(t, "3.5"), release(t, "3.6")
	copyFile(t, from+"/etcd", dir+"/etcd")
	host := newMachine(t, dir+"/etcd")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	url := "http://" + l.Addr().String()
	l.Close()
	cmd := exec.CommandContext(ctx, dir+"/etcd", "--data-dir", dir+"/data", "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", "http://127.0.0.1:0")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}()
	host.pid = cmd.Process.Pid
	older, newer := binarytest.AskVersion(t, from+"/etcd"), binarytest.AskVersion(t, to+"/etcd")
	for _, c := range []struct{ version, source, want string }{
		{older, from, "false, restart false"},
		{newer, to, "true, restart true"},
		{newer, to, "false, restart true"},
	} {
		r, _, err := run(t, program.Program(), host, nil, install(c.version, c.source+"/etcd"))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%t, restart %t", r["changed"].True(), r["restart"].True()); got != c.want {
			t.Errorf("%s: got changed %s, want %s", c.version, got, c.want)
		}
	}
}

// TestUndoRefused refuses to put back an etcd that cannot read the data of the cluster any more.
func TestUndoRefused(t *testing.T) {
	typ := program.Undo()
	for version, want := range map[string]string{"3.5.0": "", "": "", "3.6.0": "the cluster version is 3.6.0, and etcd 3.5.35 cannot read data of a newer version"} {
		s, err := typ.State([]byte(`{"kept": [{"path": "/usr/bin/etcd", "version": "3.5.35", "run": "r"}], "cluster": "` + version + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		v := typ.Guard("n1", enginetest.Args(typ, nil), s, &world.World{})
		if text := fmt.Sprint(v.Err()); v.OK() != (want == "") || !strings.Contains(text, want) {
			t.Errorf("%s: got %s, want %q", version, text, want)
		}
	}
}

// TestUndoWhileClusterCanMove refuses to put back an old etcd beside a member with which the cluster
// can move on, and beside data that has done so while no member answers.
func TestUndoWhileClusterCanMove(t *testing.T) {
	typ := program.Undo()
	for _, c := range []struct{ state, other, want string }{
		{`"running": "3.6.16", "cluster": "3.5.0"`, "3.6.16", "can rise at any moment"},
		{`"running": "3.6.16", "cluster": "3.5.0"`, "", "can rise at any moment"},
		{`"running": "3.6.16", "cluster": "3.5.0"`, "3.5.35", ""},
		{`"cluster": "3.5.0"`, "3.6.16", ""},
		{`"storage": "3.6.0"`, "", "the cluster version is 3.6.0"},
	} {
		s, err := typ.State([]byte(`{"kept": [{"path": "/usr/bin/etcd", "version": "3.5.35", "run": "r"}], ` + c.state + `}`))
		if err != nil {
			t.Fatal(err)
		}
		w := &world.World{Cluster: world.Cluster{Members: []world.Member{{Host: "n1"}, {Host: "n2", Version: c.other}}}}
		v := typ.Guard("n1", enginetest.Args(typ, nil), s, w)
		if text := fmt.Sprint(v.Err()); v.OK() != (c.want == "") || !strings.Contains(text, c.want) {
			t.Errorf("%s beside %q: got %s, want %q", c.state, c.other, text, c.want)
		}
	}
}

// TestPlansNextRelease plans an upgrade after another one: the host still has the version before
// both.
func TestPlansNextRelease(t *testing.T) {
	dir := t.TempDir()
	tree(t, dir, "/etcd 3.4.45")
	source := t.TempDir() + "/etcd"
	write(t, source, string(stub(t, "3.6.16")))
	typ, l := program.Program(), look(newMachine(t, dir+"/etcd"), nil)
	args := enginetest.Args(typ, install("3.6.16", source))
	s, err := typ.Observe(t.Context(), l, args)
	if err != nil {
		t.Fatal(err)
	}
	w := &world.World{Cluster: world.Cluster{Known: true, Unit: "etcd.service", Members: []world.Member{{ID: "1", Host: "n1", Version: "3.4.45", Health: world.Healthy}}}}
	if v := typ.Guard("n1", args, s, w); v.OK() {
		t.Error("two releases at once: not refused")
	}
	w.SetProgram("n1", "3.5.35")
	w.SetUnit("n1", "etcd.service", "restarted")
	if v := typ.Guard("n1", args, s, w); !v.OK() {
		t.Errorf("after 3.5: %v", v.Err())
	}
	planned, r := typ.Plan(engine.Planning{World: w, Host: "n1", Cluster: l.Cluster, RunID: l.RunID}, args, s)
	if want := "3.5.35 -> 3.6.16 from " + source; !planned.Needed || planned.Summary != want || !r.GetAttr("from").RawEquals(cty.StringVal("3.5.35")) {
		t.Errorf("got %s, %#v; want %s", planned.Summary, r, want)
	}
	typ.Advance("n1", "task.it", args, r, w)
	w.SetUnit("n1", "etcd.service", "restarted")
	if planned, _ = typ.Plan(engine.Planning{World: w, Host: "n1", Cluster: l.Cluster, RunID: l.RunID}, args, s); planned.Needed {
		t.Errorf("planned again: %s", planned.Summary)
	}
}

// release returns the folder with the genuine programs of a minor release.
func release(t *testing.T, minor string) string {
	t.Helper()
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS does not name the folder of genuine etcds; make test-all does")
	}
	return filepath.Join(etcds, minor)
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	write(t, to, string(content))
}
