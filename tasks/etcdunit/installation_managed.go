package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/staticpod"
)

// kubeadm and RKE2 run etcd in a static pod, k3s runs it in its own process. RKE2 and k3s
// write a configuration file for it into the data directory.
const (
	kubeadmPod = "/etc/kubernetes/manifests/etcd.yaml"
	rke2Pod    = "/var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml"
	rke2Data   = "/var/lib/rancher/rke2/server/db/etcd"
	k3sData    = "/var/lib/rancher/k3s/server/db/etcd"
)

// managedGlances returns the looks at the files of managers, for readManaged.
func managedGlances() []*conn.Glance {
	return []*conn.Glance{
		{What: conn.Stat, Path: kubeadmPod},
		{What: conn.Stat, Path: rke2Pod},
		{What: conn.ReadFile, Path: path.Join(rke2Data, "config")},
		{What: conn.Stat, Path: k3sData},
		{What: conn.ReadFile, Path: path.Join(k3sData, "config")},
		{What: conn.Stat, Path: staticpod.Folder},
	}
}

// readManaged returns the installation of an etcd that a manager runs; an empty one if there
// is none. looks are those of managedGlances.
func readManaged(ctx context.Context, r conn.Reader, looks []*conn.Glance) (engine.Installation, error) {
	for _, l := range looks {
		if l.Err != nil && !errors.Is(l.Err, fs.ErrNotExist) && !errors.Is(l.Err, fs.ErrPermission) {
			return engine.Installation{}, fmt.Errorf("%s: %w", l.Path, l.Err)
		}
	}
	exists := func(l *conn.Glance) bool { return l.Err == nil || errors.Is(l.Err, fs.ErrPermission) }
	found := engine.Installation{Layout: "other", Running: true}
	var get func(flag string) string
	switch pod, rke2, rke2Config, k3s, k3sConfig := looks[0], looks[1], looks[2], looks[3], looks[4]; {
	case exists(pod):
		return readPodInstallation(ctx, r)
	case exists(rke2):
		found.Manager, found.DataDir = "rke2", rke2Data
		get = valuesOf(rke2Config.Data)
	case exists(k3s):
		found.Manager, found.DataDir = "k3s", k3sData
		get = valuesOf(k3sConfig.Data)
	case looks[5].Err == nil: // the manifest may be parked
		return readPodInstallation(ctx, r)
	default:
		return engine.Installation{}, nil
	}
	if dir := get("data-dir"); path.IsAbs(dir) {
		found.DataDir = path.Clean(dir)
	}
	found.Token = get("initial-cluster-token")
	found.Member = readMember(get)
	return found, addOwner(ctx, r, &found)
}

// valuesOf returns a function for the values in a configuration file. etcd could not start with
// one that cannot be parsed, so that has none.
func valuesOf(config []byte) func(flag string) string {
	settings, _ := parseConfig(config)
	return func(flag string) string { return settings[flag].Value }
}

// readPodInstallation returns the installation of kubeadm; an empty one if the host has none.
func readPodInstallation(ctx context.Context, r conn.Reader) (engine.Installation, error) {
	found := engine.Installation{Manager: "kubeadm", Unit: engine.StaticPod, Layout: "other", Running: true}
	start, err := podRunner{}.Next(ctx, r, conn.Unit{})
	switch {
	case errors.Is(err, conn.ErrNoUnit):
		return engine.Installation{}, nil
	case errors.Is(err, fs.ErrPermission):
		if _, err := r.Stat(ctx, kubeadmPod); errors.Is(err, fs.ErrNotExist) { // a node without a member
			return engine.Installation{}, nil
		}
		found.Unit = "" // this login can do nothing with the pod
		return found, nil
	case err != nil:
		return engine.Installation{}, err
	}
	get := start.installed()
	found.Running, found.DataDir, found.Token, found.Member = !start.pod.Parked, get("data-dir"), get("initial-cluster-token"), readMember(get)
	return found, addOwner(ctx, r, &found)
}
