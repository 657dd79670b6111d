// Package staticpod finds, stops and starts the etcd that kubelet runs from kubeadm's manifest. It
// needs neither an API server nor a client of the container runtime. It must not know what the
// settings of etcd mean, or whether a stop is safe. Begin reading at Find.
//
// kubelet runs every file in its folder whose name has no leading dot, and writing such a file
// restarts its pod. So a stop renames the manifest to a hidden name, and an edit is staged in
// another hidden file until the next start.
package staticpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
)

// Where kubeadm keeps its files.
const (
	Folder        = "/etc/kubernetes"
	usualDir      = Folder + "/manifests"
	peerCert      = Folder + "/pki/etcd/peer.crt"
	kubeletConfig = "/var/lib/kubelet/config.yaml"
	kubelet       = "kubelet.service"
)

// The files in kubelet's folder. job.sh has the same names.
const (
	etcdName       = "etcd.yaml"
	parkedName     = ".etcd.yaml.parked"
	stagedName     = ".etcd.yaml.next"
	originName     = ".etcd.yaml.origin" // has the SHA-256 of the manifest that the staged one was made from
	maskName       = "." + world.MaskDropin
	serverName     = "kube-apiserver.yaml"
	serverParkedAs = ".kube-apiserver.yaml.parked"
)

// Pod is the files of etcd's static pod on a host.
type Pod struct {
	Dir  string    // kubelet's folder of manifests
	File string    // that has the manifest now; "" if it was not found
	Info conn.Info // of File
	Text string    // the manifest of the next start: the staged one, or else that of File

	Parked bool     // kubelet does not see File
	Staged bool     // Text is not that of File
	Rivals []string // other files that kubelet takes for the pod of etcd or of the API server

	// ServerFile is the manifest of the API server, also if it is parked; "" if the host has none.
	ServerFile string

	current string // the text of File
	stale   bool   // a staged manifest was made from another text
	masked  bool
	server  Manifest
}

// Path returns where kubelet reads the manifest.
func (p Pod) Path() string { return p.in(etcdName) }

func (p Pod) in(name string) string { return path.Join(p.Dir, name) }

// IsServerParked reports whether this program has parked the manifest of the API server.
func (p Pod) IsServerParked() bool { return p.ServerFile == p.in(serverParkedAs) }

// files are reads of files, by kind and path.
type files []*conn.Glance

func (all files) get(what conn.GlanceKind, file string) conn.Glance {
	for _, g := range all {
		if g.What == what && g.Path == file {
			return *g
		}
	}
	return conn.Glance{Err: fs.ErrNotExist}
}

// read reads more files in one round trip.
func (all *files) read(ctx context.Context, r conn.Reader, more ...*conn.Glance) {
	if len(more) > 0 {
		conn.LookAt(ctx, r, more...)
		*all = append(*all, more...)
	}
}

// firstError returns the first error that means more than a missing file.
func (all files) firstError() error {
	for _, g := range all {
		if g.Err != nil && !errors.Is(g.Err, fs.ErrNotExist) && (g.What != conn.ReadDir || !errors.Is(g.Err, engine.ErrImagined)) {
			return fmt.Errorf("%s: %w", g.Path, g.Err)
		}
	}
	return nil
}

func listReads(dir string) []*conn.Glance {
	all := []*conn.Glance{{What: conn.ReadDir, Path: dir}}
	for _, name := range []string{
		etcdName, parkedName, stagedName, originName, maskName, serverName, serverParkedAs, "kube-controller-manager.yaml", "kube-scheduler.yaml",
	} {
		all = append(all, &conn.Glance{What: conn.ReadFile, Path: path.Join(dir, name)})
	}
	return append(all, &conn.Glance{What: conn.Stat, Path: path.Join(dir, etcdName)}, &conn.Glance{What: conn.Stat, Path: path.Join(dir, parkedName)})
}

// Find reads the files of the pod, usually in one round trip. The error wraps conn.ErrNoUnit if kubeadm
// has not made a member on this host.
func Find(ctx context.Context, r conn.Reader) (p Pod, err error) {
	config, cert := &conn.Glance{What: conn.ReadFile, Path: kubeletConfig}, &conn.Glance{What: conn.Stat, Path: peerCert}
	var seen files
	seen.read(ctx, r, append(listReads(usualDir), config, cert)...)
	if p.Dir = readPodDir(config.Data); p.Dir != usualDir {
		seen.read(ctx, r, listReads(p.Dir)...)
	}
	if err := seen.firstError(); err != nil {
		return p, err
	}
	p.findRivals(ctx, r, &seen)
	p.File = findFirst(seen, p.Path(), p.in(parkedName))
	if p.File == "" && cert.Err != nil {
		return p, fmt.Errorf("%w: there is no %s", conn.ErrNoUnit, p.Path())
	}
	if p.File == "" {
		p.File = findParkedByHand(ctx, r, &seen, p.Dir)
	}
	p.Parked, p.Info = p.File != p.Path(), seen.get(conn.Stat, p.File).Info
	p.current = string(seen.get(conn.ReadFile, p.File).Data)
	p.Text, p.masked = p.current, p.Parked && findFirst(seen, p.in(maskName)) != ""
	isPlanned := p.File != "" && p.Info.MTime.IsZero() // a plan has the staged text under the name of the manifest
	if staged := seen.get(conn.ReadFile, p.in(stagedName)); staged.Err == nil && !isPlanned && string(staged.Data) != p.current {
		origin := strings.TrimSpace(string(seen.get(conn.ReadFile, p.in(originName)).Data))
		if p.stale = origin != conn.HashText(p.current); !p.stale {
			p.Text, p.Staged = string(staged.Data), true
		}
	}
	p.ServerFile = findFirst(seen, p.in(serverName), p.in(serverParkedAs))
	p.server, _ = Parse(string(seen.get(conn.ReadFile, p.ServerFile).Data)) // kubelet runs none that cannot be parsed
	return p, ctx.Err()
}

// readPodDir returns the folder of manifests that kubelet's configuration names.
func readPodDir(config []byte) string {
	var c struct{ StaticPodPath string }
	if yaml.Unmarshal(config, &c) != nil || !path.IsAbs(c.StaticPodPath) {
		return usualDir
	}
	return path.Clean(c.StaticPodPath)
}

// findFirst returns the first of the files that exists; "" if none does.
func findFirst(seen files, names ...string) string {
	i := slices.IndexFunc(names, func(name string) bool { return seen.get(conn.ReadFile, name).Err == nil })
	if i < 0 {
		return ""
	}
	return names[i]
}

// findRivals reads all that kubelet takes for a manifest. Of several for one pod, the last by name counts.
func (p *Pod) findRivals(ctx context.Context, r conn.Reader, seen *files) {
	var names []string
	var unread []*conn.Glance
	for _, info := range seen.get(conn.ReadDir, p.Dir).Infos {
		name := path.Base(info.Path)
		if name[0] == '.' || name == etcdName || name == serverName || info.Mode.IsDir() || info.Size > largestManifest {
			continue
		}
		if names = append(names, info.Path); findFirst(*seen, info.Path) == "" {
			unread = append(unread, &conn.Glance{What: conn.ReadFile, Path: info.Path})
		}
	}
	seen.read(ctx, r, unread...)
	p.Rivals = slices.DeleteFunc(names, func(name string) bool {
		m, _ := Parse(string(seen.get(conn.ReadFile, name).Data)) // kubelet ignores what cannot be parsed
		return m.Pod != etcdPod && m.Pod != serverPod
	})
}

const largestManifest = 1 << 20

// findParkedByHand looks where people move the manifest to stop etcd. It returns "" unless all that it
// finds are the same, and belong to root.
func findParkedByHand(ctx context.Context, r conn.Reader, seen *files, dir string) (found string) {
	above := &conn.Glance{What: conn.ReadDir, Path: path.Dir(dir)}
	seen.read(ctx, r, above)
	names := []string{path.Join(dir, "."+etcdName)}
	folders := []string{above.Path, "/root", "/tmp"}
	for _, info := range above.Infos {
		if info.Mode.IsDir() && info.Path != dir && strings.Contains(path.Base(info.Path), "manifest") {
			folders = append(folders, info.Path)
		}
	}
	for _, folder := range folders {
		names = append(names, path.Join(folder, etcdName))
	}
	var all []*conn.Glance
	for _, name := range names {
		all = append(all, &conn.Glance{What: conn.Stat, Path: name})
	}
	seen.read(ctx, r, all...)
	var contents []*conn.Glance
	for _, g := range all {
		if i := g.Info; g.Err == nil && i.Mode.IsRegular() && i.Owner == "root" && i.Mode&0o022 == 0 && i.Size <= largestManifest {
			contents = append(contents, &conn.Glance{What: conn.ReadFile, Path: g.Path})
		}
	}
	seen.read(ctx, r, contents...)
	for _, g := range contents {
		if m, _ := Parse(string(g.Data)); m.Pod != etcdPod {
			continue
		}
		if found = cmp.Or(found, g.Path); string(seen.get(conn.ReadFile, found).Data) != string(g.Data) {
			return ""
		}
	}
	return found
}

// FindObstacles returns why the pod cannot be stopped and started reliably, each with its remedy.
func (p Pod) FindObstacles() []string {
	all := p.describeRivals()
	if p.File == "" {
		all = append(all, fmt.Sprintf("%s is missing; put it back, or let kubeadm write it: kubeadm init phase etcd local --config FILE", p.Path()))
	}
	if p.stale {
		all = append(all, fmt.Sprintf("%s has changed since a run staged settings for it; remove the staged settings: rm %s", p.File, p.in(stagedName)))
	}
	return all
}

func (p Pod) describeRivals() (all []string) {
	for _, file := range p.Rivals {
		all = append(all, fmt.Sprintf("kubelet also treats %s as a manifest, and would start its pod from that file; move it away: mv %[1]s %s/", file, path.Dir(p.Dir)))
	}
	return all
}

// Stage makes text the manifest of the next start. It changes nothing that kubelet sees.
func (p Pod) Stage(ctx context.Context, h conn.Host, text string, attr conn.Attr) error {
	if text == p.current {
		return removeFiles(ctx, h, p.in(stagedName), p.in(originName))
	}
	if err := h.WriteFile(ctx, p.in(originName), conn.TextFile(conn.HashText(p.current)+"\n", conn.Attr{})); err != nil {
		return err
	}
	// A link to the manifest changes nothing, and passes its attributes on to the file that replaces the link.
	if _, err := preserve.Keep(ctx, h, p.File, p.current, p.in(stagedName)); err != nil {
		return err
	}
	return h.WriteFile(ctx, p.in(stagedName), conn.TextFile(text, attr))
}

func removeFiles(ctx context.Context, h conn.Host, names ...string) error {
	for _, name := range names {
		if err := h.Remove(ctx, name, false); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
