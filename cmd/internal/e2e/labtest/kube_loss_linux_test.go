package labtest

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// repairThenKubeadm repairs a node without data while others accept writes. kubeadm can work with the result.
func (k kube) repairThenKubeadm() {
	k.play("move-leader", "to="+hostName(1)) // an election would be the fault's doing
	stop := k.keepWriting(1, 2)
	k.destroyData(3)
	k.repairWithOneQuestion()
	stop()
	k.expectWhole(1, 2, 3)

	k.awaitServers(3)
	k.shell(3, "kubeadm upgrade node --ignore-preflight-errors=all")
	k.awaitServers(3)
	k.expectWhole(1, 2, 3)
	k.rejoin(3)
}

func (k kube) repairWithOneQuestion() {
	k.t.Helper()
	if screen, asked := k.atTerminal("repair"); asked != 1 {
		k.t.Errorf("etcdplay repair: got %d questions, want one\n%s", asked, screen)
	}
}

// bootWithEmptyDisk boots the third node with an empty disk and a manifest that names only itself, as after
// kubeadm upgrade. Its etcd bootstraps a new cluster. It returns the objects of the real cluster.
func (k kube) bootWithEmptyDisk() string {
	k.t.Helper()
	out, _ := k.attempt(nil, "check", "--verbose")
	k.expect(out, "would bootstrap a new, empty cluster") // the first node always has such a manifest
	k.createObject(2, "kept")
	want := k.listObjects(2)
	k.shell(3, fmt.Sprintf(`systemctl stop kubelet && sed -i '/--initial-cluster-state=/d; s|--initial-cluster=.*|--initial-cluster=%s=%s|' %s/etcd.yaml`,
		hostName(3), k.url(3, "2380"), manifests))
	k.destroyData(3)
	k.reboot(3)
	k.eventually("etcd bootstraps a cluster", func() bool {
		out, err := k.try(3, "member", "list")
		return err == nil && strings.Count(out, "\n") == 1
	})
	return want
}

// repairUnusedCluster has repair end the new cluster of a node with an empty disk. The node's API server
// is kept from starting, because it would write keys within seconds.
func (k kube) repairUnusedCluster() {
	k.shell(3, "mv "+manifests+"/kube-apiserver.yaml /root/")
	want := k.bootWithEmptyDisk()
	k.atTerminal("repair")
	k.shell(3, "mv /root/kube-apiserver.yaml "+manifests)
	k.awaitServers(3)
	k.expectObjects(want, 1, 2, 3)
	k.expectWhole(1, 2, 3)
}

// replaceUsedCluster lets the API server write to the new cluster of a node with an empty disk. repair
// leaves the choice between the clusters to the operator, and the command that it prints ends the new one.
func (k kube) replaceUsedCluster() {
	want := k.bootWithEmptyDisk()
	k.eventually("the API server writes to the new cluster", func() bool {
		out, err := k.try(3, "get", "/registry/namespaces/default", "--keys-only")
		return err == nil && strings.Contains(out, "/registry/")
	})
	process := k.process(3)
	failed := "failed=" + hostName(3)
	screen, asked, err := k.tryAtTerminal("repair")
	k.expect(screen, "Manual action needed: decide which data", "etcdplay run replace-member --var "+failed)
	if err == nil || asked != 0 || k.process(3) != process {
		k.t.Fatalf("repair: got %v after %d questions, want a failure that leaves etcd running\n%s", err, asked, screen)
	}
	k.atTerminal("run", "replace-member", "--var", failed)
	k.expectObjects(want, 1, 2, 3)
	k.expectWhole(1, 2, 3)
}

// backUpAndDiverge takes a backup, and then deletes an object of it and creates another. It returns the
// objects of the backup.
func (k kube) backUpAndDiverge() string {
	k.t.Helper()
	deleted := k.createObject(1, "deleted")
	want := k.listObjects(1)
	k.expect(k.play("backup"), "/etc/kubernetes/pki")
	k.kubectl(2, "delete", "configmap", deleted)
	k.createObject(3, "later")
	return want
}

// restoreUnderServers restores while the API servers run. With the revision of the snapshot, whatever watches
// them would go on with what it has, and miss the restore. It has to be told to list again.
func (k kube) restoreUnderServers() {
	want := k.backUpAndDiverge()
	diverged := k.listObjects(1)
	out := k.replaceUnderServers(want, "restore-v3", "--var", "snapshot=latest", "--var", "even_if_healthy=true")
	run := regexp.MustCompile(`--var\s+run=([\w-]+)`).FindStringSubmatch(out)
	if run == nil {
		k.t.Fatalf("the restore does not say how to undo it:\n%s", out)
	}
	k.replaceUnderServers(diverged, "undo-restore", "--var", "run="+run[1])
}

// replaceUnderServers runs a playbook that replaces the data, and returns its output. No API server is restarted.
func (k kube) replaceUnderServers(want string, job ...string) string {
	seen := k.readRevision(1)
	out, _ := k.atTerminal(append([]string{"run"}, job...)...)
	k.recordClusterID()
	if got := k.readRevision(1); got <= seen+1000 {
		k.t.Errorf("got the revision %d, want one far above %d", got, seen)
	}
	for host := 1; host <= 3; host++ {
		k.expect(k.kubectl(host, "get", "--raw", fmt.Sprintf("/api/v1/configmaps?watch=1&timeoutSeconds=5&resourceVersion=%d", seen)), `"code":410`)
	}
	k.expectObjects(want, 1, 2, 3)
	k.expectWhole(1, 2, 3)
	return out
}

func (k kube) readHeader(host int) (header struct {
	Revision  int64
	ClusterID uint64 `json:"cluster_id"`
},
) {
	k.t.Helper()
	answer := struct{ Header any }{&header}
	if err := json.Unmarshal([]byte(k.etcdctl(host, "get", "nothing", "-w", "json")), &answer); err != nil {
		k.t.Fatal(err)
	}
	return header
}

func (k kube) readRevision(host int) int64 { return k.readHeader(host).Revision }

// recordClusterID writes the ID of a restored cluster into the inventory, as the run has asked.
func (k kube) recordClusterID() {
	k.t.Helper()
	k.writeClusterID(fmt.Sprintf("%x", k.readHeader(2).ClusterID))
}

func (k kube) writeClusterID(id string) {
	k.t.Helper()
	k.write(k.inventoryFile(), regexp.MustCompile(`(?m)^(\s*id\s*= )"[0-9a-f]+"`).ReplaceAllString(k.read(k.inventoryFile()), `${1}"`+id+`"`))
}

// restoreAllLost restores the newest backup after all nodes have lost their data and booted.
func (k kube) restoreAllLost() {
	want := k.backUpAndDiverge()
	for host := 1; host <= 3; host++ {
		k.shell(host, "systemctl stop kubelet")
		k.destroyData(host)
	}
	k.reboot(1, 2, 3)
	k.eventually("kubelet starts its pods", func() bool {
		_, err := k.try(1, "endpoint", "health")
		return err == nil && k.shell(3, "pgrep -x kube-scheduler || true") != ""
	})
	// The first node has founded an empty cluster with the old ID. It serves, so the restore has to be told to replace it.
	begun := time.Now()
	k.expect(k.etcdplay(1, "plan", "restore-v3", "--var", "snapshot=latest"), "even_if_healthy=true")
	k.atTerminal("run", "restore-v3", "--var", "snapshot=latest", "--var", "even_if_healthy=true")
	k.recordClusterID()
	k.expectObjects(want, 1, 2, 3)
	k.t.Logf("%.1f s: from the restore's start until controllers work", time.Since(begun).Seconds())
	k.expectWhole(1, 2, 3)
	k.awaitServers(1, 2, 3)
}

// salvageAllDamaged zeroes the meta pages and the root page of each node's database. kubelet then starts etcd in vain.
func (k kube) salvageAllDamaged() {
	k.createObject(1, "last")
	want := k.listObjects(1)
	for host := 1; host <= 3; host++ {
		k.shell(host, "systemctl stop kubelet && kill -KILL $(pgrep -x etcd)")
	}
	for host := 1; host <= 3; host++ {
		k.shell(host, `db=/var/lib/etcd/member/snap/db
			for page in $(od -An -tu8 -j32 -N8 $db) 0 1; do dd if=/dev/zero of=$db bs=4096 seek=$page count=1 conv=notrunc status=none; done
			systemctl start kubelet`)
	}
	screen, _ := k.atTerminal("repair")
	k.expect(screen, "use the salvaged data")
	k.recordClusterID()
	k.expectObjects(want, 1, 2, 3)
	k.expectWhole(1, 2, 3)
	k.awaitServers(1, 2, 3)
}

// recoverQuorum loses two nodes. The third boots, so its kubelet reaches no API server.
func (k kube) recoverQuorum() {
	k.createObject(2, "last")
	want := k.listObjects(2)
	k.lab.lab("destroy", k.dir, "1")
	k.lab.lab("destroy", k.dir, "3")
	k.reboot(2)
	k.eventually("kubelet starts etcd", func() bool { return k.process(2) != "" })
	screen, _ := k.atTerminal("run", "recover-quorum-v3", "--var", "lost="+hostName(1)+","+hostName(3))
	// Kubernetes renews its leases all the time, so the survivor's log may end with writes that were under way.
	if !regexp.MustCompile(`lose \d revisions`).MatchString(screen) {
		k.t.Errorf("want a question about fewer than 10 lost revisions\n%s", screen)
	}
	k.expectObjects(want, 2)
	k.expectWhole(2)
}
