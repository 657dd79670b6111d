package labtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// checkFromAddress needs no inventory, and leaves the client's key on the host.
func (k kube) checkFromAddress() {
	for range 3 { // for the times in the log
		begun := time.Now()
		out, code := k.attempt([]string{"ETCDPLAY_INVENTORY="}, "check", "ssh://core@"+address(2))
		k.t.Logf("%.1f s: etcdplay check ssh://…", time.Since(begun).Seconds())
		if code != 0 {
			k.t.Fatalf("exit code %d\n%s", code, out)
		}
		k.expect(out, "is healthy: 3 of 3 members serve")
	}
	inventory := k.read(k.inventoryFile())
	k.expect(inventory, `"etcd.static-pod"`)
	if strings.Contains(inventory, `cluster "etcd"`) {
		k.t.Errorf("the cluster has no name of its own:\n%s", inventory)
	}
	k.play("backup")
	line := strings.Split(k.read(filepath.Join(k.pki, "client-key.pem")), "\n")[2]
	if out, _ := exec.Command("grep", "-rlF", "-e", line, k.files, k.state).Output(); len(out) > 0 { // it fails if it finds nothing
		k.t.Errorf("the key of the host is in %s", out)
	}
}

func (k kube) refuseUpgrade() {
	out, code := k.attempt(nil, "plan", "upgrade", "--var", "to=3.7.0")
	if k.expect(out, "kubeadm upgrade"); code == 0 {
		k.t.Errorf("an upgrade is not refused:\n%s", out)
	}
}

// restartMember has no stall. If the API server runs on without its etcd, kubelet waits 34 s for each
// of its requests before it starts the pod, and etcd is away for 52 to 100 s.
func (k kube) restartMember() {
	before, manifest := k.process(2), k.shell(2, "cat "+manifests+"/etcd.yaml")
	stop := k.timeAbsence(2)
	k.play("rolling-restart", "members="+hostName(2))
	away := stop()
	k.t.Logf("%.1f s: etcd is away", away.Seconds())
	if away > 45*time.Second {
		k.t.Errorf("etcd was away for %v: its start has stalled", away)
	}
	if k.process(2) == before || k.shell(2, "cat "+manifests+"/etcd.yaml") != manifest {
		k.t.Errorf("got the process %s, want a new one from the same manifest", k.process(2))
	}
	k.expectWhole(1, 2, 3)
}

// runRunnerSuite holds the static pod to the suite that units pass too.
func (k kube) runRunnerSuite() {
	k.runSuite("tasks/internal/host/etcdunit", "^TestLabRunner$")
	k.awaitServers(2)
	k.expectWhole(1, 2, 3)
}

// refuseSecondManifest has a copy beside the manifest. kubelet would start etcd from it within 20 s of a stop.
func (k kube) refuseSecondManifest() {
	before := k.process(3)
	// A kubelet that saw the copy appear would restart etcd by itself, and hide whether the program does.
	k.shell(3, "systemctl stop kubelet && cd "+manifests+" && cp etcd.yaml etcd.yaml.bak")
	for _, args := range [][]string{
		{"check"},
		runArguments("rolling-restart", "members="+hostName(3)),
		runArguments("configure", "members="+hostName(3), "set=snapshot-count=7000"),
		runArguments("replace-member", "failed="+hostName(3), "even_if_healthy=true"),
	} {
		out, code := k.attempt(nil, args...)
		if k.expect(out, manifests+"/etcd.yaml.bak"); code == 0 {
			k.t.Errorf("etcdplay %s succeeds:\n%s", strings.Join(args, " "), out)
		}
	}
	if got := k.process(3); got != before {
		k.t.Errorf("got the process %s, want %s", got, before)
	}
	k.shell(3, "rm "+manifests+"/etcd.yaml.bak && systemctl start kubelet")
	k.expectWhole(1, 2, 3)
}

// startParkedByHand stops etcd as admins do, with a leading dot for its manifest. The host is still known as
// one of kubeadm, and repair starts the member with its data.
func (k kube) startParkedByHand() {
	id := k.members(1)[hostName(3)].ID
	k.shell(3, "cd "+manifests+" && mv etcd.yaml .etcd.yaml")
	k.eventually("kubelet stops etcd", func() bool { return k.process(3) == "" })
	k.expect(k.etcdplay(1, "check", "--no-color"), "was moved to "+manifests+"/.etcd.yaml")
	k.atTerminal("repair")
	k.shell(3, "rm -f "+manifests+"/.etcd.yaml")
	if got := k.members(1)[hostName(3)].ID; got != id {
		k.t.Errorf("the member %x was replaced by %x", id, got)
	}
	k.expectWhole(1, 2, 3)
}

// configure changes a flag and says how it outlasts kubeadm. With one that etcd cannot start with, the member
// gets its manifest back.
func (k kube) configure() {
	member := "members=" + hostName(2)
	before := k.process(2)
	k.etcdplay(0, "plan", "configure", "--var", member, "--var", "set=quota-backend-bytes=3221225472")
	if got := k.process(2); got != before {
		k.t.Errorf("after a plan: got the process %s, want %s", got, before)
	}
	k.expect(k.play("configure", member, "set=quota-backend-bytes=3221225472"), "extraArgs", "name: quota-backend-bytes")
	k.expect(k.process(2), "--quota-backend-bytes=3221225472")
	k.expectWhole(1, 2, 3)

	manifest := k.shell(2, "cat "+manifests+"/etcd.yaml")
	// The address is none of the host's, which only etcd finds out.
	out := k.etcdplay(1, runArguments("configure", member, `set={"listen-metrics-urls" = "http://127.0.0.1:2381,http://10.240.0.99:2381"}`)...)
	k.expect(out, "cannot assign requested address")
	if got := k.shell(2, "cat "+manifests+"/etcd.yaml"); got != manifest {
		k.t.Errorf("got the manifest\n%s\nwant the old one", got)
	}
	k.expectWhole(1, 2, 3)
}

// restartAllWithHook notes whether each host has an API server when its hooks run, as a load balancer needs it.
func (k kube) restartAllWithHook() {
	inventory := k.read(k.inventoryFile())
	defer k.write(k.inventoryFile(), inventory)
	hook := `hook "member" "balancer" {` + "\n"
	for _, when := range []string{"before", "after"} {
		hook += fmt.Sprintf(`  %s {
    task "exec" "%[1]s" {
      on    = var.member
      shell = "echo %[1]s $(kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://$(hostname):6443 get --raw /readyz) >>/run/hooks"
    }
  }
`, when)
	}
	k.write(k.inventoryFile(), inventory+hook+"}\n")
	before := []string{k.process(1), k.process(2), k.process(3)}
	k.play("rolling-restart")
	for host := 1; host <= 3; host++ {
		if got := k.shell(host, "cat /run/hooks && rm /run/hooks"); got != "before ok\nafter ok\n" || k.process(host) == before[host-1] {
			k.t.Errorf("%s: the hooks saw %q, and the process is %s", hostName(host), got, k.process(host))
		}
	}
	k.expectWhole(1, 2, 3)
}

// replaceMember keeps the node, and what kubeadm finds its member by.
func (k kube) replaceMember() {
	id := k.members(1)[hostName(2)].ID
	k.atTerminal("run", "replace-member", "--var", "failed="+hostName(2), "--var", "even_if_healthy=true")
	if k.members(1)[hostName(2)].ID == id {
		k.t.Errorf("the member %x is still there", id)
	}
	k.expect(k.shell(2, "cat "+manifests+"/etcd.yaml"), "kubeadm.kubernetes.io/etcd.advertise-client-urls: "+k.client(2))
	k.expectWhole(1, 2, 3)
}

// removeMember leaves etcd stopped, also after a boot. kubeadm can then reset the node, and join it again.
func (k kube) removeMember() {
	inventory := k.read(k.inventoryFile())
	k.atTerminal("run", "remove-member", "--var", "member="+hostName(3), "--var", "allow_no_tolerance=true")
	k.expectWhole(1, 2)
	k.reboot(3)
	k.eventually("kubelet starts its pods", func() bool { return k.shell(3, "pgrep -x kube-scheduler || true") != "" })
	if got := k.process(3); got != "" || strings.Contains(" "+k.listManifests(3), " etcd.yaml") {
		k.t.Errorf("after a boot: the process %q, and the manifests %s", got, k.listManifests(3))
	}
	k.write(k.inventoryFile(), inventory) // the run has taken the member out
	k.rejoin(3)
}

// rejoin has kubeadm reset a node and join it again. etcdplay has to find the new member healthy, and able to restart.
func (k kube) rejoin(host int) {
	k.t.Helper()
	k.shell(host, "kubeadm reset --force")
	k.lab.lab("join", k.dir, fmt.Sprint(host))
	k.awaitServers(host)
	k.expectWhole(1, 2, 3)
	k.etcdplay(0, "plan", "rolling-restart")
}

func (k kube) rebootAll() {
	before := k.shell(1, "cat "+conn.BootIDFile)
	f := k.startFirmware(3)
	k.play("move-leader", "to="+hostName(1))
	f.expectBoots(k.t, "2 3 1", k.play("rolling-reboot"))
	if k.shell(1, "cat "+conn.BootIDFile) == before {
		k.t.Errorf("%s has not booted", hostName(1))
	}
	k.expectWhole(1, 2, 3)
	k.awaitServers(1, 2, 3)
}

// withLonelyKubelet reboots a host without its API server. Its kubelet reaches none, as after a loss of quorum.
// Such a kubelet stops no pod whose manifest is gone, and starts none whose manifest has changed.
func (k kube) withLonelyKubelet(host int, do func()) {
	k.shell(host, "mv "+manifests+"/kube-apiserver.yaml /root/")
	k.reboot(host)
	k.eventually("etcd serves", func() bool {
		_, err := k.try(host, "endpoint", "health")
		return err == nil
	})
	do()
	k.shell(host, "mv /root/kube-apiserver.yaml "+manifests)
	k.awaitServers(host)
	k.expectWhole(1, 2, 3)
}

func (k kube) restartUnderLonelyKubelet() {
	k.withLonelyKubelet(3, func() {
		before := k.process(3)
		k.play("rolling-restart", "members="+hostName(3))
		if k.process(3) == before {
			k.t.Errorf("etcd was not stopped: %s", before)
		}
	})
}

func (k kube) configureUnderLonelyKubelet() {
	k.withLonelyKubelet(3, func() {
		k.play("configure", "members="+hostName(3), "set=snapshot-count=9000")
		k.expect(k.process(3), "--snapshot-count=9000")
	})
}
