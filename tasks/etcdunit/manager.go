package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/staticpod"
)

// Manager is a tool that runs etcd by itself, and not with a unit of etcd's own. Its etcd can
// be asked like any other, but only the tool may change its members and files.
type Manager struct {
	Name string // kubeadm, k3s or rke2; "" if there is none
	At   string // the file or directory that shows it
}

// managers are the tools, by the path that shows that they run a member.
var managers = []Manager{
	{"kubeadm", kubeadmPod},
	{"rke2", rke2Data},
	{"k3s", k3sData},
}

// FindManager returns the tool that runs a member on a host. It reads only a few paths, in one
// round trip.
func FindManager(ctx context.Context, r conn.Reader) (Manager, error) {
	seen := make([]*conn.Glance, len(managers))
	for i, m := range managers {
		seen[i] = &conn.Glance{What: conn.Stat, Path: m.At}
	}
	kubernetes := conn.Glance{What: conn.Stat, Path: staticpod.Folder}
	conn.LookAt(ctx, r, append(seen, &kubernetes)...)
	for i, m := range managers {
		switch err := seen[i].Err; {
		case err == nil:
			return m, nil
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission):
			return Manager{}, fmt.Errorf("%s: %w", m.At, err)
		}
	}
	if kubernetes.Err == nil {
		if p, err := staticpod.Find(ctx, r); err == nil && p.File != "" && (!p.Parked || path.Dir(p.File) == p.Dir) {
			return Manager{"kubeadm", p.File}, nil
		}
	}
	return Manager{}, nil
}

// Advice says how to replace a member and restore a snapshot with this tool.
func (m Manager) Advice() string {
	if m.Name == "kubeadm" {
		return "To replace the member: kubeadm reset on this node, etcdctl member remove if it is still listed, then kubeadm join --control-plane"
	}
	return fmt.Sprintf("To replace the member: kubectl delete node, which also removes the member, then let the node join again. "+
		"To restore a snapshot: %s server --cluster-reset --cluster-reset-restore-path=FILE", m.Name)
}

// SettingsAdvice says how to change a setting of etcd with this tool.
func (m Manager) SettingsAdvice() string {
	if m.Name == "kubeadm" {
		return "write the flag into " + m.At + " on one node at a time, and into extraArgs of etcd in the ConfigMap kubeadm-config, so that it stays after an upgrade"
	}
	return fmt.Sprintf("add the flag to etcd-arg in /etc/rancher/%s/config.yaml, then restart one server at a time", m.Name)
}

// UpgradeAdvice says how to upgrade etcd with this tool.
func (m Manager) UpgradeAdvice() string {
	if m.Name == "kubeadm" {
		return "Upgrade the nodes one at a time with kubeadm upgrade, which also upgrades etcd"
	}
	return fmt.Sprintf("Upgrade %s on one server at a time, which also upgrades etcd", m.Name)
}
