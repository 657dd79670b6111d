package labtest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// kubeStep is a test that begins with a healthy control plane.
type kubeStep struct {
	name  string
	run   func(k kube)
	short bool // it takes about a minute, which CI has
}

var kubeSteps = []kubeStep{
	{name: "restart-member", run: kube.restartMember, short: true},
	{name: "runner", run: kube.runRunnerSuite},
	{name: "upgrade-refused", run: kube.refuseUpgrade},
	{name: "second-manifest", run: kube.refuseSecondManifest},
	{name: "parked-by-hand", run: kube.startParkedByHand},
	{name: "configure", run: kube.configure},
	{name: "renew-certificates", run: kube.renewCertificates},
	{name: "rolling-restart", run: kube.restartAllWithHook},
	{name: "replace-member", run: kube.replaceMember, short: true},
	{name: "empty-disk", run: kube.repairUnusedCluster},
	{name: "empty-disk-with-keys", run: kube.replaceUsedCluster},
	{name: "raised-revision", run: kube.restoreUnderServers},
	{name: "restore-keys", run: kube.restoreNamespace},
	{name: "retired-encryption-key", run: kube.restoreUnderRetiredKey},
	{name: "lonely-kubelet-stop", run: kube.restartUnderLonelyKubelet, short: true},
	{name: "lonely-kubelet-change", run: kube.configureUnderLonelyKubelet, short: true},
	{name: "rolling-reboot", run: kube.rebootAll},
	{name: "repair", run: kube.repairThenKubeadm},
	{name: "remove-member", run: kube.removeMember},
	{name: "all-damaged", run: kube.salvageAllDamaged},
	{name: "all-lost", run: kube.restoreAllLost},
	{name: "killed-while-parked", run: kube.killWhileParked},
	{name: "killed-configure/then=resume", run: kube.killConfigure},
	{name: "killed-configure/then=abort", run: kube.killConfigure},
	{name: "killed-replace/then=resume", run: kube.killReplace},
	{name: "killed-replace/then=abort", run: kube.killReplace},
	{name: "killed-restore/then=resume", run: kube.killRestore},
	{name: "killed-restore/then=abort", run: kube.killRestore},
	{name: "quorum-lost", run: kube.recoverQuorum},
}

// TestKube runs etcdplay against a control plane that kubeadm has made. Each step boots a copy of its own.
func TestKube(t *testing.T) {
	for _, step := range kubeSteps {
		t.Run(map[bool]string{true: "short/"}[step.short]+step.name, func(t *testing.T) {
			if os.Getenv("ETCDPLAY_KUBE") == "" {
				t.Skip("ETCDPLAY_KUBE is not set: this test is for make test-all ONLY=kubeadm")
			}
			var k kube
			k.up(t, programtest.Program(t, "faultinject"))
			defer func() {
				if t.Failed() {
					k.logHosts()
				}
			}()
			if step.short {
				k.checkFromAddress()
			}
			step.run(k)
		})
	}
}

// kube is a lab with a control plane of Kubernetes on three hosts (see testdata/lab/kube). The operator has
// a key for a user with sudo, and the inventory that init has written.
type kube struct{ *lab }

const manifests = "/etc/kubernetes/manifests"

func (k *kube) up(t *testing.T, exe string) {
	cache := os.Getenv("ETCDPLAY_KUBE")
	script, err := filepath.Abs("../../../../testdata/lab/kube/kube.sh")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(cache, "t")
	if err != nil {
		t.Fatal(err)
	}
	k.lab = &lab{
		t: t, script: script, exe: exe, version: "3.6", hosts: 3, dir: dir,
		files: filepath.Join(dir, "home"), state: filepath.Join(dir, "state"), pki: filepath.Join(dir, "pki"),
	}
	k.downAtEnd()
	begun := time.Now()
	func() {
		defer rig.SetUp(t)()
		k.lab.lab("up", dir, cache)
	}()
	t.Logf("%.1f s: the control plane boots", time.Since(begun).Seconds())
	// These are for the test's own looks at etcd. The program is not told of them.
	for to, from := range map[string]string{"ca.pem": "ca.crt", "client.pem": "healthcheck-client.crt", "client-key.pem": "healthcheck-client.key"} {
		k.write(filepath.Join(k.pki, to), k.shell(1, "cat /etc/kubernetes/pki/etcd/"+from))
	}
	var errs strings.Builder
	cmd := k.command(t.Context(), "init", "ssh://core@"+address(1))
	cmd.Stderr = &errs
	inventory, err := cmd.Output()
	if err != nil {
		t.Fatalf("etcdplay init: %v\n%s", err, &errs)
	}
	k.write(k.inventoryFile(), fmt.Sprintf("%s\nbackup \"here\" {\n  directory = \"backups\"\n}\n", inventory))
	k.env = []string{"ETCDPLAY_INVENTORY=" + k.inventoryFile(), "TERM=dumb"}
	k.expectNoDifference(k.inventoryFile())
}

// logHosts shows what is needed to understand a failure.
func (k kube) logHosts() {
	for host := 1; host <= k.hosts; host++ {
		out, err := k.tryShell(host, "date; ls -A "+manifests+"; ls -d /var/lib/etcd*; ps -o pid,etimes,comm -C etcd,kube-apiserver,kubelet; "+
			`journalctl -o cat -u kubelet | grep -v "network not ready" | tail -n 4 | cut -c -250; `+
			"ls -t /var/log/pods/*_etcd-*/etcd/*.log | head -n 1 | xargs -r tail -n 3 | cut -c -300")
		k.t.Logf("%s: %v\n%s", hostName(host), err, out)
	}
}

func (k kube) inventoryFile() string { return filepath.Join(k.files, "inventory.hcl") }

func (k kube) write(file, text string) {
	k.t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		k.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		k.t.Fatal(err)
	}
}

func (k kube) read(file string) string {
	k.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		k.t.Fatal(err)
	}
	return string(text)
}

// play runs a playbook with these variables. It has to succeed.
func (k kube) play(playbook string, variables ...string) string {
	k.t.Helper()
	return k.etcdplay(0, runArguments(playbook, variables...)...)
}

func runArguments(playbook string, variables ...string) []string {
	args := []string{"run", playbook, "--yes"}
	for _, v := range variables {
		args = append(args, "--var", v)
	}
	return args
}

// expect fails unless the output has each text, however its lines are broken.
func (k kube) expect(output string, texts ...string) {
	k.t.Helper()
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
			k.t.Errorf("no %q in:\n%s", text, output)
		}
	}
}

func (k kube) tryKubectl(host int, args ...string) (string, error) {
	out, err := exec.Command(k.script, append([]string{"kubectl", k.dir, strconv.Itoa(host), "--request-timeout=30s"}, args...)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("kubectl %s on %s: %w: %s", strings.Join(args, " "), hostName(host), err, out)
	}
	return string(out), err
}

func (k kube) kubectl(host int, args ...string) string {
	k.t.Helper()
	out, err := k.tryKubectl(host, args...)
	if err != nil {
		k.t.Fatal(err)
	}
	return out
}

// newName returns a name that no object has yet.
func newName(prefix string) string {
	return prefix + "-" + strconv.FormatInt(time.Now().UnixNano(), 36)
}

// createObject creates a ConfigMap, and returns its name.
func (k kube) createObject(host int, prefix string) string {
	k.t.Helper()
	name := newName(prefix)
	k.kubectl(host, "create", "configmap", name)
	return name
}

// listObjects returns the ConfigMaps of the default namespace, as the API server of a host lists them.
func (k kube) listObjects(host int) string {
	k.t.Helper()
	return k.kubectl(host, "get", "configmaps", "-o", `jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {.metadata.resourceVersion}{"\n"}{end}`)
}

// expectObjects fails unless the API servers of these hosts list exactly that, and controllers work.
func (k kube) expectObjects(want string, hosts ...int) {
	k.t.Helper()
	for _, host := range hosts {
		if got := k.listObjects(host); got != want {
			k.t.Errorf("the API server of %s lists\n%s\nwant\n%s", hostName(host), got, want)
		}
	}
	namespace := newName("new")
	k.kubectl(hosts[0], "create", "namespace", namespace)
	k.eventually("a controller gives a new namespace its service account", func() bool {
		_, err := k.tryKubectl(hosts[len(hosts)-1], "get", "serviceaccount", "default", "-n", namespace)
		return err == nil
	})
}

// expectWhole fails unless exactly these hosts have healthy voters of one cluster and API servers that
// accept writes, and no manifest is parked or staged there. It does not wait for the API servers: the
// program has to.
func (k kube) expectWhole(hosts ...int) {
	k.t.Helper()
	for _, host := range hosts {
		members := k.members(host)
		if m, ok := members[hostName(host)]; !ok || m.IsLearner || len(members) != len(hosts) {
			k.t.Fatalf("%s has the members %v, want voters on the hosts %v", hostName(host), members, hosts)
		}
		if got := k.listManifests(host); got != "etcd.yaml kube-apiserver.yaml kube-controller-manager.yaml kube-scheduler.yaml" {
			k.t.Fatalf("%s has the manifests %s", hostName(host), got)
		}
		k.kubectl(hosts[0], "get", "configmap", k.createObject(host, "whole"))
	}
}

// listManifests returns the files that kubelet runs, and those that are parked or staged.
func (k kube) listManifests(host int) string {
	k.t.Helper()
	return strings.Join(slices.DeleteFunc(strings.Fields(k.shell(host, "ls -A "+manifests)), func(name string) bool {
		return name[0] == '.' && !strings.HasSuffix(name, ".parked") && !strings.HasSuffix(name, ".next")
	}), " ")
}

// process returns the ID and the command line of etcd on a host; "" if it does not run.
func (k kube) process(host int) string {
	k.t.Helper()
	return k.shell(host, "pgrep -ax etcd || true")
}

// awaitServers waits until the API servers of these hosts are ready, and their kubelets have reached them.
func (k kube) awaitServers(hosts ...int) {
	k.t.Helper()
	args := []string{"wait", k.dir}
	for _, host := range hosts {
		args = append(args, strconv.Itoa(host))
	}
	k.lab.lab(args...)
}

// repeat calls do again and again, until stop is called or the test ends.
func (k kube) repeat(pause time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(k.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pause) {
			do()
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	k.t.Cleanup(stop)
	return stop
}

// keepWriting runs kubectl against the API servers of these hosts in turn. No write may fail until stop.
func (k kube) keepWriting(hosts ...int) (stop func()) {
	writes := 0
	end := k.repeat(time.Second, func() {
		if _, err := k.tryKubectl(hosts[writes%len(hosts)], "create", "secret", "generic", newName("loop")); err != nil {
			k.t.Error(err)
		}
		writes++
	})
	return func() {
		end()
		k.t.Logf("kubectl has written %d times", writes)
	}
}

// timeAbsence measures the longest time for which the member of a host accepts no client.
func (k kube) timeAbsence(host int) (stop func() time.Duration) {
	client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DialContext: k.dial, TLSClientConfig: k.clientTLS(), DisableKeepAlives: true}}
	seen, longest := time.Now(), time.Duration(0)
	end := k.repeat(250*time.Millisecond, func() {
		answer, err := client.Get(k.client(host) + "/health")
		longest = max(longest, time.Since(seen))
		if err == nil {
			answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				seen = time.Now()
			}
		}
	})
	return func() time.Duration {
		end()
		return longest
	}
}

// destroyData empties the data directory of a host, and kills its etcd.
func (k kube) destroyData(host int) {
	k.t.Helper()
	k.shell(host, "etcd=$(pgrep -x etcd) && kill -STOP $etcd && rm -rf /var/lib/etcd/* && kill -KILL $etcd")
}
