package labtest

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
)

const composeUp = "docker compose --project-directory /opt/stack up --detach"

// TestComposeRunner holds Compose to the suite that units and static pods pass too.
func TestComposeRunner(t *testing.T) {
	c := installContainers(t, "compose-environment")
	c.runSuite("tasks/internal/host/etcdunit", "^TestLabRunner$")
	c.awaitGreeting(1, 2, 3)
}

// TestComposeMask holds that a removed member stays down, whatever its owner or its host does, and can join again.
func TestComposeMask(t *testing.T) {
	c := installContainers(t, "compose-environment")
	c.run("remove-member", "member=m3", "allow_no_tolerance=true")
	for event, happen := range map[string]func(){
		"compose up":           func() { c.shell(3, "! "+composeUp+" --force-recreate") },
		"compose down, and up": func() { c.shell(3, "docker compose --project-directory /opt/stack down; ! "+composeUp) },
		"a restart of Docker":  func() { c.shell(3, "systemctl restart docker") },
		"a reboot": func() {
			c.lab.lab("kill", c.dir, "3")
			c.lab.lab("boot", c.dir, "3")
		},
	} {
		happen()
		if running := c.shell(3, "docker ps --quiet"); running != "" {
			t.Fatalf("after %s, a container runs", event)
		}
	}
	c.run("join-member", "new=m3", "set_old_data_aside=true")
	c.awaitGreeting(1, 2, 3)
	if left := c.shell(3, "docker ps --all --quiet --filter label=etcdplay.mask; ls /etc/etcdplay-masks"); left != "" {
		t.Errorf("the mask has left %q", left)
	}
}

// TestComposeAtBoot has a service without a restart policy, which repair adds, and a Docker that hangs and then is stopped.
// A check must not start it through its socket.
func TestComposeAtBoot(t *testing.T) {
	c := installContainers(t, "compose-environment")
	c.shell(2, "sed -i /restart:/d /opt/stack/compose.yaml && "+composeUp)
	c.awaitGreeting(2)
	c.expectCheck("3 of 3 members serve", "not-at-boot", "-i", c.file)
	c.etcdplay(0, "repair", "--yes", "-i", c.file)
	c.reboot(1, 2, 3)
	c.awaitGreeting(1, 2, 3)

	c.shell(2, "systemctl kill --kill-who=main --signal=STOP docker")
	if out, _ := c.attempt(nil, "check", "-i", c.file); !strings.Contains(strings.Join(strings.Fields(out), " "), "has not answered within") {
		t.Errorf("a Docker that hangs is not named:\n%s", out)
	}
	c.shell(2, "systemctl kill --kill-who=main --signal=CONT docker; systemctl stop docker.service")
	c.expectCheck("sudo systemctl start docker.service", "member-down", "-i", c.file)
	c.shell(2, "! systemctl is-active docker.service")
}

// TestComposeKilled kills two jobs at some of their points, and then resumes or aborts them. Before that, the owner types
// compose up on every host.
func TestComposeKilled(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"replace-member", "restore-v3"} {
		for _, then := range []string{"resume", "abort"} {
			t.Run(job+"/"+then, func(t *testing.T) {
				c := installContainers(t, "compose-environment")
				prepare := func() []string {
					c.backUp() // each restore makes the earlier backups those of another cluster
					return c.overwriteGreeting()
				}
				if job == "replace-member" {
					prepare = c.loseData
				}
				points := c.listPoints(prepare())
				for _, n := range sample.Points(t, 2, len(points)-6) {
					n += 3 // the first three points are before a run exists, and the last three after its end
					t.Logf("point %d of %d: %s", n, len(points), points[n-1])
					id := c.killAt(n, prepare())
					for host := 1; host <= 3; host++ {
						_, _ = c.tryShell(host, composeUp) // it fails where the member is masked
					}
					c.finish(then, id)
				}
			})
		}
	}
}

// loseData returns the arguments of the replacement.
func (c containerCluster) loseData() []string {
	c.shell(2, "docker stop stack-etcd-1 && rm -r "+c.on[2].data+"/member")
	return c.arguments("replace-member", "failed=m2")
}

// listPoints runs a job undisturbed.
func (c containerCluster) listPoints(args []string) []string {
	points := c.runForPoints(args)
	c.awaitGreeting(1, 2, 3)
	c.unpinID()
	return points
}

// runForPoints returns the points at which a job can be killed.
func (l *lab) runForPoints(args []string) []string {
	file := filepath.Join(l.t.TempDir(), "points")
	if out, code := l.attempt([]string{"ETCDPLAY_KILL_COUNT=" + file}, args...); code != 0 {
		l.t.Fatalf("undisturbed run: exit code %d\n%s", code, out)
	}
	return strings.Split(strings.TrimSpace(readText(l.t, file)), "\n")
}

// killAt returns the ID of the run.
func (l *lab) killAt(point int, args []string) string {
	out, code := l.attempt([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(point)}, args...)
	id := regexp.MustCompile(`  run (\S+)`).FindStringSubmatch(out)
	if code != -1 || id == nil {
		l.t.Fatalf("exit code %d, want a run that is killed\n%s", code, out)
	}
	return id[1]
}

// finish resumes or aborts a run. What an abort leaves is for repair. All members have the same data afterwards.
func (c containerCluster) finish(command, id string) {
	if command == "resume" {
		c.etcdplay(0, "resume", id, "--yes", "--confirm", "replace the living cluster")
		c.awaitGreeting(1, 2, 3)
	} else {
		c.etcdplay(0, "abort", id, "--yes")
		c.etcdplay(0, "repair", "--yes", "-i", c.file)
	}
	c.unpinID()
	c.eventually("all members serve", func() bool { return c.ask(3, "endpoint health --cluster --write-out json") != "" })
	greetings := map[string]bool{}
	for host := 1; host <= 3; host++ {
		greetings[c.ask(host, "get greeting --print-value-only")] = true
	}
	if members := c.ask(1, "member list"); len(greetings) != 1 || greetings[""] || strings.Count(members, ", false\n") != 3 {
		c.t.Fatalf("got the greetings %v and the members\n%s", greetings, members)
	}
}

// TestComposeKeepsContainer has values from the owner's shell, and a network that was connected by hand. It follows the
// advice of the refusal, and then applies an edit by a restart.
func TestComposeKeepsContainer(t *testing.T) {
	for name, tool := range map[string]string{"plugin": "docker compose", "standalone": "docker-compose"} {
		t.Run(name, func(t *testing.T) {
			c := containerCluster{newEngineLab(t, "docker").startForeign(t, "tool='"+tool+"'\n"+readText(t, "testdata/compose-shell.sh")), "docker"}
			c.writeInventory()
			if inventory := readText(t, c.file); strings.Contains(inventory, "/opt/stack/data") || !strings.Contains(inventory, "/srv/etcd") {
				t.Errorf("init has not found the data:\n%s", inventory)
			}
			if !strings.Contains(c.refusals, "an upgrade would be refused. keeps-container") {
				t.Error("init does not foretell the refusal of an upgrade")
			}
			c.followRefusal()
			c.applyEdit()
			c.connectDuringRun()
		})
	}
}

func (c containerCluster) followRefusal() {
	const describe = `docker inspect -f '{{.HostConfig.PortBindings}} {{range .Mounts}}{{.Source}} {{end}}{{range .Config.Env}}{{.}} {{end}}' etcd | tr ' ' '\n' | grep -v affinity | sort`
	c.shell(2, "docker network create extra && docker network connect extra etcd")
	before, processes := c.shell(2, describe), c.listProcesses()
	out, code := c.attempt(nil, c.arguments("rolling-restart")...)
	c.t.Log(out)
	if code == 0 || c.listProcesses() != processes || !strings.Contains(out, "extra: {external: true}") {
		c.t.Fatal("want a refusal before any restart, with the lines for the network")
	}
	if strings.Contains(out+c.refusals, "hunter2") || strings.Contains(out, "replace-member") {
		c.t.Error("the refusal has a secret, or advises a replacement")
	}
	lines := strings.Fields(strings.Join(regexp.MustCompile(`(?m)^ +[A-Z_]+=\S+$`).FindAllString(out, -1), " "))
	c.shell(2, `cd /opt/stack; printf '%s\n' SITE_PASSWORD=hunter2 `+strings.Join(lines, " ")+` >.env
printf '%s\n' '    networks: {default: {}, extra: {}}' 'networks: {extra: {external: true}}' >>compose.yaml`)
	out = c.run("restart-member", "member=m2")
	if after := c.shell(2, describe); after != before || strings.Contains(out, "The next container") {
		c.t.Fatalf("got\n%s\nwant\n%s\nand no warning:\n%s", after, before, out)
	}
}

// applyEdit has the run edit a default too, which must not count as a value from a shell.
func (c containerCluster) applyEdit() {
	c.shell(2, `sed -i '/networks:/d; s/"2380:2380"/&, "2381:2381"/' /opt/stack/compose.yaml`)
	out := strings.Join(strings.Fields(c.run("configure-member", "member=m2", "set=snapshot-count=54321")), " ")
	const want = "which changes: network extra: connected -> none; port 2381/tcp: none -> 0.0.0.0:2381."
	if !strings.Contains(out, want) || strings.Count(out, "which changes:") != 1 {
		c.t.Errorf("want %q once in\n%s", want, out)
	}
	c.shell(2, "docker port etcd 2381 && docker inspect etcd | grep 54321")
}

// connectDuringRun holds that a run refuses what its plan could not know, but not its rescue.
func (c containerCluster) connectDuringRun() {
	before := c.listProcesses()
	c.expectFailure("keeps-container", c.lab.file("late.hcl", `playbook "late" { language = 1 }
phase "restart" {
  on = host.m2
  task "exec" "connect" {
    on   = host.m2
    argv = ["docker", "network", "connect", "extra", "etcd"]
  }
  task "systemd_unit" "restart" { state = "restarted" }
  rescue {
    task "systemd_unit" "back" { state = "restarted" }
  }
}
`))
	c.awaitGreeting(2)
	if c.listProcesses() == before {
		c.t.Error("the rescue has not restarted the member")
	}
}
