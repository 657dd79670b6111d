package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/tasks/internal/host/staticpod"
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
	{"rke2", rke2Pod},
	{"rke2", rke2Data},
	{"k3s", k3sData},
}

// managerReads returns a read for each of managers, and then one for the folder of Kubernetes.
func managerReads() (all []*conn.Glance) {
	for _, m := range managers {
		all = append(all, &conn.Glance{What: conn.Stat, Path: m.At})
	}
	return append(all, &conn.Glance{What: conn.Stat, Path: staticpod.Folder})
}

// hasOnlyName reports whether a folder is as k3s and RKE2 leave it if they use another datastore than their own etcd.
func hasOnlyName(ctx context.Context, r conn.Reader, dir string) bool {
	files, err := r.ReadDir(ctx, dir)
	return err == nil && len(files) == 1 && path.Base(files[0].Path) == "name"
}

// FindManager returns the tool that runs a member on a host. If there is none, that takes one round trip.
func FindManager(ctx context.Context, r conn.Reader) (Manager, error) {
	return findManager(ctx, r, func(err error) bool { return err == nil })
}

// findManager takes a path for present if exists holds for the error of looking at it.
func findManager(ctx context.Context, r conn.Reader, exists func(error) bool) (Manager, error) {
	seen := managerReads()
	conn.LookAt(ctx, r, seen...)
	for i, m := range managers {
		switch err := seen[i].Err; {
		case err == nil && path.Base(m.At) == "etcd" && hasOnlyName(ctx, r, m.At):
		case exists(err):
			return m, nil
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission):
			return Manager{}, fmt.Errorf("%s: %w", m.At, err)
		}
	}
	if seen[len(managers)].Err == nil {
		if p, err := staticpod.Find(ctx, r); err == nil && p.File != "" && (!p.Parked || path.Dir(p.File) == p.Dir) {
			return Manager{"kubeadm", p.File}, nil
		}
	}
	return Manager{}, nil
}

// namePod is the remedy for a host of kubeadm whose inventory names a service.
const namePod = `write unit = "` + engine.StaticPod + `" in the inventory's cluster block, or leave the unit out, and log in as root or with become = "sudo"`

// Advice says how to replace a member with this tool.
func (m Manager) Advice() string {
	if m.Name == "kubeadm" {
		return "To let playbooks work on its pod, " + namePod
	}
	return "To replace the member: " + strings.TrimSuffix(m.OwnWay(jobs.Replace), ".")
}

// SettingsAdvice says how to change a setting of etcd with this tool.
func (m Manager) SettingsAdvice() string {
	if m.Name == "kubeadm" {
		return namePod
	}
	return "a" + strings.TrimSuffix(m.OwnWay(jobs.Configure), ".")[1:]
}

// UpgradeAdvice says how to upgrade etcd with this tool.
func (m Manager) UpgradeAdvice() string { return strings.TrimSuffix(m.OwnWay(jobs.Upgrade), ".") }
