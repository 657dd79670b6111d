package etcdunit

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/staticpod"
)

// kubeadm and RKE2 run etcd in a static pod, k3s runs it in its own process. RKE2 and k3s
// write a configuration file for it into the data directory.
const (
	kubeadmPod = "/etc/kubernetes/manifests/etcd.yaml"
	rke2Pod    = "/var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml"
	rke2Data   = "/var/lib/rancher/rke2/server/db/etcd"
	k3sData    = "/var/lib/rancher/k3s/server/db/etcd"
)

// readManaged returns the installation of an etcd that a manager runs; an empty one if there is none.
func readManaged(ctx context.Context, r conn.Reader) (engine.Installation, error) {
	exists := func(err error) bool { return err == nil || errors.Is(err, fs.ErrPermission) }
	m, err := findManager(ctx, r, exists)
	if err != nil {
		return engine.Installation{}, err
	}
	if m.Name == "" || m.Name == "kubeadm" {
		if _, err := r.Stat(ctx, staticpod.Folder); err != nil && m.Name == "" { // else the manifest may be parked
			return engine.Installation{}, nil
		}
		return readPodInstallation(ctx, r)
	}
	dir := map[string]string{"k3s": k3sData, "rke2": rke2Data}[m.Name]
	config, _ := r.ReadFile(ctx, path.Join(dir, "config")) // without it, only the data directory is known
	given, _ := parseConfig(config)
	settings := map[string]Setting{"data-dir": {Name: "data-dir", Value: dir}}
	maps.Copy(settings, given)
	found, err := Host{Next: Start{settings: settings}}.describeInstallation(ctx, r)
	found.Manager, found.Running = m.Name, m.At != rke2Data // rke2-killall.sh deletes the manifest
	return found, err
}

// readPodInstallation returns the installation of kubeadm; an empty one if the host has none.
func readPodInstallation(ctx context.Context, r conn.Reader) (engine.Installation, error) {
	start, err := podRunner{}.Next(ctx, r, conn.Unit{})
	switch {
	case errors.Is(err, conn.ErrNoUnit):
		return engine.Installation{}, nil
	case errors.Is(err, fs.ErrPermission):
		if _, err := r.Stat(ctx, kubeadmPod); errors.Is(err, fs.ErrNotExist) { // a node without a member
			return engine.Installation{}, nil
		}
		return engine.Installation{Manager: "kubeadm", Layout: "other", Running: true}, nil // this login can do nothing with the pod
	case err != nil:
		return engine.Installation{}, err
	}
	found, err := Host{Next: start}.describeInstallation(ctx, r)
	pod, _ := start.Pod()
	found.Manager, found.Unit, found.Running = "kubeadm", engine.StaticPod, !pod.Parked
	return found, err
}
