// Package sitetest builds the module testdata/site, an etcdplay with one more task type, and uses it
// as its site would. Begin reading with TestSite.
package sitetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"golang.org/x/mod/modfile"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

const (
	root = "../../../.."
	site = root + "/testdata/site"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

// holdStart is a playbook after which etcd does not start while its host has the file hold.
const holdStart = `playbook "hold" {
  language = 1
}

task "systemd_dropin" "hold" {
  on      = host.demo-etcd-2
  unit    = cluster.unit
  name    = "30-hold.conf"
  content = <<-END
    [Service]
    ExecStartPre=/bin/sh -c "touch starting; while test -e hold; do sleep 0.05; done"
  END
}
`

func TestSite(t *testing.T) {
	conntest.SkipSlow(t, "builds a program and starts etcd")
	dir := t.TempDir()
	box := filepath.Join(dir, "state/etcdplay/sandboxes/demo")
	host := filepath.Join(box, "hosts/demo-etcd-2")
	env := append(os.Environ(), "XDG_STATE_HOME="+dir+"/state", "ETCDPLAY_INVENTORY="+box+"/inventory.hcl", "NO_COLOR=1")
	plain, acme := program{t, programtest.Program(t), env}, program{t, filepath.Join(dir, "acme"), env}
	build(t, acme.path)
	const playbook, member = "drained-restart.hcl", "--var=member=demo-etcd-2"
	isDrained := func() bool { return exists(host + "/etc/etcd-drained") }

	acme.want(0, `(?s)load balancer.*drained +bool, required`, "explain", "acme_drain")
	acme.want(0, "is valid", "validate", playbook)
	plain.want(2, "acme_drain", "validate", playbook)

	t.Cleanup(func() { acme.want(0, "", "sandbox", "down") })
	acme.want(0, "", "sandbox", "up", "--spares", "0")
	acme.want(0, `(?s)drained: false -> true.*drained: true -> false`, "plan", playbook, member)
	acme.want(0, `(?s)task.out +acme_drain.*task.back +acme_drain.*Done in`, "run", playbook, member, "--yes")

	compareStops(t, acme, box)

	// The next run is killed while etcd starts.
	write(t, dir+"/hold.hcl", holdStart)
	acme.want(0, "Done in", "run", dir+"/hold.hcl", "--yes")
	write(t, host+"/hold", "")
	acme.killWhen(func() bool { return exists(host + "/starting") }, "run", playbook, member, "--yes")
	must(t, os.Remove(host+"/hold"))
	if !isDrained() {
		t.Error("the member was not drained during its restart")
	}
	plain.want(0, `open +task.restart`, "status")
	plain.want(2, "acme_drain", "resume", "--yes")
	acme.want(0, `(?s)task.back +acme_drain.*Done in`, "resume", "--yes")
	if isDrained() {
		t.Error("the member is still drained")
	}
	for _, p := range []program{acme, plain} {
		p.want(0, `Run \S+: ok`, "status")
		p.want(0, `(?s)task.out.*task.back`, "report")
	}

	acme.want(0, `(?s)task.out +acme_drain.*Done in`, "rehearse", playbook, member)
	acme.want(0, `demo +ok`, "fleet", "run", playbook, member, "--yes")
}

// build tests the site's module and builds its program. Instead of go mod tidy, it takes the versions
// and checksums of all libraries from the project. So the module has none that could go stale, and
// nothing is downloaded. That go.mod has to provide all packages. They are then compiled in a workspace
// with the project, where Go's cache has the project's packages already.
func build(t *testing.T, path string) {
	project, err := modfile.Parse("go.mod", []byte(read(t, root+"/go.mod")), nil)
	must(t, err)
	mod := read(t, site+"/go.mod")
	for _, r := range project.Require {
		mod += "require " + r.Mod.Path + " " + r.Mod.Version + "\n"
	}
	dir := t.TempDir()
	write(t, dir+"/go.mod", mod)
	write(t, dir+"/go.sum", read(t, root+"/go.sum"))
	goCommand := program{t, "go", os.Environ()}
	goCommand.want(0, "", "list", "-modfile", dir+"/go.mod", "-buildvcs=false", "-deps", "-test", ".")
	goCommand.env = append(goCommand.env, "GOWORK="+dir+"/go.work")
	goCommand.want(0, "", "work", "init", ".", "../..")
	goCommand.want(0, `(?m)^ok`, "test", "-vet=off", ".")
	goCommand.want(0, "", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, ".")
}

// program is run in the site's folder.
type program struct {
	t    *testing.T
	path string
	env  []string
}

func (p program) command(args []string) (*exec.Cmd, *bytes.Buffer) {
	cmd, out := exec.Command(p.path, args...), &bytes.Buffer{}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = site, p.env, out, out
	return cmd, out
}

// want runs the program, and checks its exit code and that its output matches the pattern.
func (p program) want(code int, pattern string, args ...string) {
	p.t.Helper()
	cmd, out := p.command(args)
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(pattern).Match(out.Bytes()) {
		p.t.Fatalf("%s: %v, want exit code %d and %#q\n%s", cmd, err, code, pattern, out)
	}
}

// killWhen starts the program, and sends it SIGKILL as soon as the condition holds.
func (p program) killWhen(condition func() bool, args ...string) {
	p.t.Helper()
	cmd, out := p.command(args)
	must(p.t, cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for !condition() {
		select {
		case err := <-ended:
			p.t.Fatalf("%s has ended too early: %v\n%s", cmd, err, out)
		case <-time.After(20 * time.Millisecond):
		}
	}
	must(p.t, cmd.Process.Kill())
	<-ended
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o644))
}
