package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// newEngineLab is newBareLab with "docker" or "podman" on its hosts. An installation gets its image from the function
// image of testdata/install.sh.
func newEngineLab(t *testing.T, engine string) *lab {
	layer := findEngineLayer(t, engine)
	programtest.Program(t, "faultinject") // for the tests that kill it, or make it misread
	return newBareLab(t, layer)
}

// findEngineLayer returns the layer of the lab that has a container engine, or skips.
func findEngineLayer(t *testing.T, engine string) string {
	variable := "ETCDPLAY_LAB_" + strings.ToUpper(engine)
	layer := os.Getenv(variable)
	if layer == "" {
		t.Skip(variable + " is not set: this test is for make test-all ONLY=containers")
	}
	return layer
}

// containerCluster is a cluster whose members run in containers.
type containerCluster struct {
	*foreignCluster
	engine string
}

// installContainers installs a script of testdata/containers. One whose name begins with podman or quadlet gets podman,
// and the others Docker.
func installContainers(t *testing.T, name string) containerCluster {
	engine := "docker"
	if strings.HasPrefix(name, "podman") || strings.HasPrefix(name, "quadlet") {
		engine = "podman"
	}
	c := newEngineLab(t, engine).reinstall(t, readText(t, "testdata/containers/"+name+".sh"))
	if c.refusals != "" {
		t.Errorf("init has objections: %s", c.refusals)
	}
	return containerCluster{c, engine}
}

// TestContainers does all usual jobs on each installation in testdata/containers.
func TestContainers(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("testdata/containers/*.sh") // the pattern is valid
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".sh")
		t.Run(name, func(t *testing.T) {
			c := installContainers(t, name)
			c.restartAll()
			c.run("defrag", "offline=true", "min_free=0")
			c.run("configure", "set=snapshot-count=54321")
			if !c.loseMember() {
				t.Fatal("the member was not replaced")
			}
			c.backUpAndRestore()
			c.upgradeImage()
			c.reboot(1, 2, 3)
			c.awaitGreeting(1, 2, 3)
			for host := 1; host <= 3; host++ {
				started := c.shell(host, `p=/proc/$(pgrep -nx etcd); cat $p/cmdline $p/environ | tr '\0' ' '; $p/exe --version`)
				if !strings.Contains(started, "54321") || !strings.Contains(started, "etcd Version: "+c.releases["3.6"]) {
					t.Errorf("after a reboot, %s lacks the new setting or version:\n%s", hostName(host), started)
				}
			}
			c.expectCheck("3 of 3 members serve", "", "-i", c.file)
			if strings.HasPrefix(name, "quadlet") {
				c.expectQuadletDecides()
			}
		})
	}
}

// TestEngines is the short job on each engine that CI runs.
func TestEngines(t *testing.T) {
	t.Parallel()
	for engine, name := range map[string]string{"docker": "compose-environment", "podman": "podman-bind-mount"} {
		t.Run(engine, func(t *testing.T) {
			c := installContainers(t, name)
			before := c.ask(1, "member list")
			if !c.loseMember() || c.ask(1, "member list") == before {
				t.Errorf("no member was replaced:\n%s", before)
			}
			for host := 1; host <= 3; host++ {
				if got := c.shell(host, engine+" ps --all --format '{{.Image}}'"); !strings.HasPrefix(got, "localhost/etcd:v3.5.") || strings.Count(got, "\n") != 1 {
					t.Errorf("%s has containers of the images %q, want only that of etcd", hostName(host), got)
				}
			}
		})
	}
}

// The hosts have no etcd outside their containers, so the private etcd that applies the WAL has to do without one.
func TestContainersRecover(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"compose-environment", "podman-named-volume"} {
		t.Run(name, func(t *testing.T) {
			c := installContainers(t, name)
			c.run("stop-member", "hosts=m2,m3", "allow_downtime=true")
			c.etcdplay(0, append(c.arguments("recover-quorum-v3"), "--confirm", "lose 0 revisions")...)
			c.reboot(1, 2, 3)
			c.awaitGreeting(1, 2, 3)
			c.expectCheck("3 of 3 members serve", "", "-i", c.file)
		})
	}
}

func (c containerCluster) arguments(playbook string, variables ...string) []string {
	args := []string{"run", playbook, "--yes", "-i", c.file}
	for _, v := range variables {
		args = append(args, "--var", v)
	}
	return args
}

func (c containerCluster) run(playbook string, variables ...string) string {
	c.t.Helper()
	return c.etcdplay(0, c.arguments(playbook, variables...)...)
}

// listProcesses returns the process ID of etcd on each host.
func (c containerCluster) listProcesses() (ids [4]string) {
	for host := 1; host <= 3; host++ {
		ids[host] = c.shell(host, "pgrep -nx etcd")
	}
	return ids
}

func (c containerCluster) restartAll() {
	before := c.listProcesses()
	c.run("rolling-restart")
	after := c.listProcesses()
	for host := 1; host <= 3; host++ {
		if after[host] == before[host] {
			c.t.Errorf("%s was not restarted", hostName(host))
		}
	}
}

// backUp adds a destination to the inventory, and takes a backup.
func (c containerCluster) backUp() {
	if inventory := readText(c.t, c.file); !strings.Contains(inventory, `backup "local"`) {
		inventory += fmt.Sprintf("\nbackup \"local\" {\n  directory = %q\n}\n", c.t.TempDir())
		if err := os.WriteFile(c.file, []byte(inventory), 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	c.run("backup")
}

// overwriteGreeting returns the arguments of the restore that brings it back.
func (c containerCluster) overwriteGreeting() (restore []string) {
	c.eventually("the cluster takes a write", func() bool { return c.ask(1, "put greeting late") == "OK\n" })
	return append(c.arguments("restore-v3", "snapshot=latest", "even_if_healthy=true"), "--confirm", "replace the living cluster")
}

func (c containerCluster) backUpAndRestore() {
	c.backUp()
	c.etcdplay(0, c.overwriteGreeting()...)
	c.awaitGreeting(1, 2, 3)
	c.unpinID()
	c.backUp() // or check would warn that all backups are from before the restore
}

// unpinID takes the cluster ID and the token out of the inventory, since each restore changes them.
func (c containerCluster) unpinID() {
	c.lab.lab("exec", c.dir, "sed", "-i", "-E", `/^ *(id|token) +=/d`, c.file)
}

// upgradeImage goes from 3.5 to 3.6. While one host lacks the image, no member may be stopped.
func (c containerCluster) upgradeImage() {
	c.publish() // for the versions
	importOn := func(host int) { c.shell(host, "n=0\n"+readText(c.t, "testdata/install.sh")+"image "+c.engine+" 3.6") }
	upgrade := c.arguments("upgrade", "to="+c.releases["3.6"])
	importOn(1)
	importOn(2)
	before := c.listProcesses()
	if out, err := c.command(c.t.Context(), upgrade...).CombinedOutput(); err == nil || c.listProcesses() != before {
		c.t.Fatalf("an upgrade without the image on one host has ended with %v, or has restarted a member:\n%s", err, out)
	}
	importOn(3)
	c.etcdplay(0, upgrade...)
}
