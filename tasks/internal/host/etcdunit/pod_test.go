package etcdunit_test

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// manifest is a part of what kubeadm 1.34 writes, with the data on another disk.
const manifest = `apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --initial-cluster=n1=https://10.0.0.1:2380
    - --listen-metrics-urls=http://127.0.0.1:2381
    - "--name=n1" # quoted
    - --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
    - --snapshot-count=10000
    image: registry.example.com:5000/etcd:3.6.5-0
    livenessProbe:
      httpGet: {host: 127.0.0.1, path: /livez, port: probe-port, scheme: HTTP}
    name: etcd
    ports:
    - {containerPort: 2381, name: probe-port}
    volumeMounts:
    - {mountPath: /var/lib/etcd, name: etcd-data}
    - {mountPath: /etc/kubernetes/pki/etcd, name: etcd-certs}
  volumes:
  - {hostPath: {path: /etc/kubernetes/pki/etcd}, name: etcd-certs}
  - {hostPath: {path: /disk/etcd}, name: etcd-data}
`

const (
	pods     = "/etc/kubernetes/manifests/"
	peerCert = "/etc/kubernetes/pki/etcd/peer.crt"
)

// node is a host of kubeadm on which nothing can be changed. etcd has the process pid, unless that is empty.
type node struct {
	conn.Host
	files files
	pid   string
}

func (n node) ReadFile(ctx context.Context, name string) ([]byte, error) {
	return n.files.ReadFile(ctx, name)
}

func (n node) Stat(_ context.Context, name string) (conn.Info, error) {
	if _, ok := n.files[name]; !ok {
		return conn.Info{}, fs.ErrNotExist
	}
	return conn.Info{Path: name, Mode: 0o600, Owner: "root", MTime: time.Unix(1, 0)}, nil
}

func (n node) ReadDir(_ context.Context, dir string) (infos []conn.Info, err error) {
	for _, name := range slices.Sorted(maps.Keys(n.files)) {
		if path.Dir(name) == dir {
			infos = append(infos, conn.Info{Path: name})
		} else if path.Dir(path.Dir(name)) == dir {
			infos = append(infos, conn.Info{Path: path.Dir(name), Mode: fs.ModeDir})
		}
	}
	return infos, nil
}

func (node) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{ActiveState: "active", UnitFileState: "enabled"}, nil
}

func (n node) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{Stdout: []byte("\n/var/log/pods/kube-system_etcd-n1_0/etcd/4.log\n" + n.pid + "\n" + n.pid + " 1 boot\n")}, nil
}

func TestPod(t *testing.T) {
	changed := strings.Replace(manifest, "=10000", "=7", 1)
	origin := conn.HashText(manifest) + "\n"
	server := strings.Replace(manifest, "  name: etcd\n  namespace", "  name: kube-apiserver\n  namespace", 1)
	for name, c := range map[string]struct {
		files    files
		pid      string
		state    string
		count    string // snapshot-count of the next start
		masked   bool
		obstacle string
	}{
		"it runs":     {files: files{pods + "etcd.yaml": manifest}, pid: "9", state: "active running", count: "10000"},
		"it crashes":  {files: files{pods + "etcd.yaml": manifest}, state: "activating auto-restart", count: "10000"},
		"parked":      {files: files{pods + ".etcd.yaml.parked": manifest}, state: "inactive parked", count: "10000"},
		"not stopped": {files: files{pods + ".etcd.yaml.parked": manifest}, pid: "9", state: "active parked", count: "10000"},
		"without its API server": {
			files: files{pods + "etcd.yaml": manifest, pods + ".kube-apiserver.yaml.parked": server}, pid: "9", state: "active parked", count: "10000",
		},
		"masked": {
			files: files{pods + ".etcd.yaml.parked": manifest, pods + ".zz-etcdplay-masked.conf": ""}, state: "inactive parked", count: "10000", masked: true,
		},
		"a mask that kubelet does not heed": {
			files: files{pods + "etcd.yaml": manifest, pods + ".zz-etcdplay-masked.conf": ""}, pid: "9", state: "active running", count: "10000",
		},
		"parked by hand": {
			files: files{peerCert: "", "/etc/kubernetes/manifests.off/etcd.yaml": manifest}, state: "inactive parked", count: "10000",
		},
		"an old copy beside one that is parked by hand": {
			files: files{peerCert: "", "/etc/kubernetes/etcd.yaml": manifest, "/root/etcd.yaml": changed},
			state: "inactive parked", obstacle: pods + "etcd.yaml is missing",
		},
		"another folder": {
			files: files{"/var/lib/kubelet/config.yaml": "staticPodPath: /srv/pods/\n", "/srv/pods/etcd.yaml": changed}, pid: "9", state: "active running", count: "7",
		},
		"staged": {
			files: files{pods + "etcd.yaml": manifest, pods + ".etcd.yaml.next": changed, pods + ".etcd.yaml.origin": origin},
			pid:   "9", state: "active running", count: "7",
		},
		"written anew since it was staged": {
			files: files{pods + "etcd.yaml": manifest + "# new\n", pods + ".etcd.yaml.next": changed, pods + ".etcd.yaml.origin": origin},
			pid:   "9", state: "active running", count: "10000", obstacle: "rm " + pods + ".etcd.yaml.next",
		},
		"a second manifest": {
			files: files{pods + "etcd.yaml": manifest, pods + "etcd.yaml.bak": changed, pods + ".etcd.yaml.old": changed, pods + "README": "text"},
			pid:   "9", state: "active running", count: "10000", obstacle: "mv " + pods + "etcd.yaml.bak /etc/kubernetes/",
		},
		"a second one of the API server": {
			files: files{pods + "etcd.yaml": manifest, pods + "kube-apiserver.yaml": server, pods + "old.yaml": server},
			pid:   "9", state: "active running", count: "10000", obstacle: pods + "old.yaml",
		},
		"a probe without a listener": {
			files: files{pods + "etcd.yaml": strings.Replace(manifest, "1:2381", "1:2391", 1)},
			pid:   "9", state: "active running", count: "10000", obstacle: "probe checks http://127.0.0.1:2381/livez",
		},
		"a file outside the volumes": {
			files: files{pods + "etcd.yaml": strings.Replace(manifest, "="+peerCert, "=/etc/ssl/peer.crt", 1)},
			pid:   "9", state: "active running", count: "10000", obstacle: "cannot see /etc/ssl/peer.crt",
		},
		"broken": {files: files{pods + "etcd.yaml": manifest + "]"}, state: "activating auto-restart", obstacle: "is not a pod manifest"},
	} {
		t.Run(name, func(t *testing.T) {
			h := etcdunit.WithRunners(node{files: c.files, pid: c.pid})
			u, err := h.Unit(t.Context(), engine.StaticPod)
			if got := u.ActiveState + " " + u.SubState; err != nil || got != c.state || etcdunit.IsMasked(u) != c.masked {
				t.Fatalf("got %+v, %v; want %s, and masked = %t", u, err, c.state, c.masked)
			}
			start, err := etcdunit.Read(t.Context(), h, u)
			if set, _ := start.Setting("snapshot-count"); err != nil || set.Value != c.count {
				t.Errorf("got %v, %v; want %q", set, err, c.count)
			}
			if dir, _ := start.DataDir(); c.count != "" && dir.Value != "/disk/etcd" {
				t.Errorf("got the data directory %q, want that of the host", dir.Value)
			}
			if version, _, _ := start.Version(t.Context(), h, nil); c.count != "" && version != "3.6.5" {
				t.Errorf("got the version %q", version)
			}
			obstacles, err := start.FindObstacles(t.Context(), h)
			if err != nil || len(obstacles) != min(1, len(c.obstacle)) || !strings.Contains(strings.Join(obstacles, ""), c.obstacle) {
				t.Errorf("got the obstacles %q, %v; want %q", obstacles, err, c.obstacle)
			}
		})
	}
}

func TestNoPod(t *testing.T) {
	h := etcdunit.WithRunners(node{files: files{"/root/etcd.yaml": manifest}})
	if _, err := h.Unit(t.Context(), engine.StaticPod); !errors.Is(err, conn.ErrNoUnit) {
		t.Errorf("got %v for a host that kubeadm has reset", err)
	}
}

// TestPodRefusals has a host that panics at any change.
func TestPodRefusals(t *testing.T) {
	pod := etcdunit.RunnerOf(engine.StaticPod)
	err := pod.Start(t.Context(), node{files: files{pods + ".etcd.yaml.parked": manifest}}, true)
	if !errors.Is(err, engine.ErrDefinite) || !strings.Contains(err.Error(), "would bootstrap a new, empty cluster") {
		t.Errorf("a start without data: got %v", err)
	}
	twice := node{files: files{pods + "etcd.yaml": manifest, pods + "etcd.yaml~": manifest, "/disk/etcd/member": ""}}
	for _, err := range []error{pod.Stop(t.Context(), twice), pod.Restart(t.Context(), twice, true)} {
		if !errors.Is(err, engine.ErrDefinite) || !strings.Contains(err.Error(), "etcd.yaml~") {
			t.Errorf("with a second manifest: got %v", err)
		}
	}
}

// TestEditManifest changes nothing but the lines of the settings, also in a manifest that is parked.
func TestEditManifest(t *testing.T) {
	for _, end := range []string{"\n", "\r\n"} {
		ctx := t.Context()
		h := etcdunit.WithRunners(node{files: files{pods + ".etcd.yaml.parked": strings.ReplaceAll(manifest, "\n", end)}})
		c, err := etcdunit.ReadConfiguration(ctx, h, engine.StaticPod, "")
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(c.Set(ctx, "initial-cluster-state", "existing"), c.Set(ctx, "name", "n2"), c.Remove(ctx, "snapshot-count"))
		all, _ := c.Files(ctx)
		want := strings.NewReplacer(
			"2380\n", "2380\n    - --initial-cluster-state=existing\n", `"--name=n1"`, `"--name=n2"`, "    - --snapshot-count=10000\n", "",
		).Replace(manifest)
		if err != nil || len(all) != 1 || all[0].Path != pods+"etcd.yaml" || all[0].After != strings.ReplaceAll(want, "\n", end) {
			t.Errorf("got %+v, %v; want\n%s", all, err, want)
		}
		err = c.Set(ctx, "auth-token", "a: b")
		if all, _ = c.Files(ctx); err != nil || !strings.Contains(all[0].After, `- "--auth-token=a: b"`) {
			t.Errorf("a value that needs quotes: got %v\n%s", err, all[0].After)
		}
	}
}
