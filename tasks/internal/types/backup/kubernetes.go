package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/host/staticpod"
)

// readKubernetesFiles reads the files of all members' hosts, into memory only. A host gives all or none.
func readKubernetesFiles(ctx context.Context, l engine.Look) ([]backup.HostFile, *backup.Files) {
	ctx, cancel := context.WithTimeout(ctx, backup.FilesTimeout)
	defer cancel()
	hosts := l.Cluster.Members
	read, errs := make([]collection, len(hosts)), make([]error, len(hosts))
	var reading sync.WaitGroup
	for i, host := range hosts {
		reading.Go(func() {
			read[i].host = host
			if read[i].from, errs[i] = l.At(ctx, host); errs[i] == nil {
				errs[i] = read[i].collect(ctx)
			}
		})
	}
	reading.Wait()
	var all []backup.HostFile
	index := &backup.Files{Hosts: map[string][]string{}}
	for i, host := range hosts {
		if errs[i] != nil {
			index.Missing = append(index.Missing, host+": "+backup.OneLine(errs[i]))
			continue
		}
		all, index.Hosts[host] = append(all, read[i].files...), read[i].roots
	}
	return all, index
}

// collection is what was read of one host.
type collection struct {
	host  string
	from  conn.Reader
	roots []string
	files []backup.HostFile
	size  int64
}

func (c *collection) collect(ctx context.Context) (err error) {
	if c.roots, err = findRoots(ctx, c.from); err != nil {
		return err
	}
	for _, root := range c.roots {
		info, err := c.from.Stat(ctx, root)
		if err != nil {
			return err
		}
		before := len(c.files)
		if err := c.add(ctx, root, info, 0); err != nil {
			return err
		}
		if len(c.files) == before {
			return fmt.Errorf("%s has no files", root)
		}
	}
	return nil
}

// add reads a file, or all files below a folder. name is its path before symbolic links are followed.
func (c *collection) add(ctx context.Context, name string, info conn.Info, depth int) (err error) {
	if info.IsLink() {
		if info, err = conn.Follow(ctx, c.from, info.Path); errors.Is(err, fs.ErrNotExist) {
			return nil // it leads to nothing that could be lost
		} else if err != nil {
			return err
		}
	}
	switch {
	case depth > backup.MaxDepth:
		return fmt.Errorf("%s is more than %d directories deep; remove the symbolic link that leads in a circle", name, backup.MaxDepth)
	case info.Mode.IsDir():
		entries, err := c.from.ReadDir(ctx, info.Path)
		for i := 0; err == nil && i < len(entries); i++ {
			err = c.add(ctx, path.Join(name, path.Base(entries[i].Path)), entries[i], depth+1)
		}
		return err
	case !info.Mode.IsRegular():
		return nil
	}
	if c.size += info.Size; c.size > backup.MaxFilesSize {
		return fmt.Errorf("with %s, the files have more than %d MiB; move those elsewhere that Kubernetes does not use", name, backup.MaxFilesSize>>20)
	}
	content, err := c.from.ReadFile(ctx, info.Path)
	info.Path = name
	c.files = append(c.files, backup.HostFile{Host: c.host, Info: info, Content: content})
	return err
}

// findRoots returns the files and folders that a rebuild of the host needs.
func findRoots(ctx context.Context, r conn.Reader) ([]string, error) {
	k3s := &conn.Glance{What: conn.Stat, Path: "/var/lib/rancher/k3s/server/token"}
	rke2 := &conn.Glance{What: conn.Stat, Path: "/var/lib/rancher/rke2/server/token"}
	manifests := &conn.Glance{What: conn.ReadDir, Path: backup.ManifestsDir}
	conn.LookAt(ctx, r, k3s, rke2, manifests)
	var roots []string
	for _, g := range []*conn.Glance{k3s, rke2, manifests} {
		switch {
		case errors.Is(g.Err, fs.ErrNotExist):
		case g.Err != nil:
			return nil, g.Err
		case g != manifests:
			roots = append(roots, g.Path) // the snapshot has all other keys, encrypted with it
		}
	}
	found := lists.Filter(manifests.Infos, func(i conn.Info) bool { return path.Base(i.Path) == backup.ApiServerFile })
	if len(found) == 0 { // it is parked while etcd restarts
		found = lists.Filter(manifests.Infos, func(i conn.Info) bool { return strings.HasPrefix(path.Base(i.Path), "."+backup.ApiServerFile) })
	}
	for _, m := range found {
		text, err := r.ReadFile(ctx, m.Path)
		if err != nil {
			return nil, err
		}
		named, ok := parseAPIServer(text)
		if !ok {
			return nil, fmt.Errorf("%s is not the manifest of a pod", m.Path) // the parser's error may quote it
		}
		roots = lists.AppendNew(roots, named...)
	}
	if len(roots) == 0 {
		return nil, fmt.Errorf("it has no %s/%s, and no server token of k3s or RKE2", backup.ManifestsDir, backup.ApiServerFile)
	}
	return slices.DeleteFunc(slices.Clone(roots), func(p string) bool {
		return slices.ContainsFunc(roots, func(dir string) bool { return strings.HasPrefix(p, dir+"/") })
	}), nil
}

// parseAPIServer returns the host's folder of certificates, and its encryption configuration if there is
// one, by the manifest of an API server.
func parseAPIServer(manifest []byte) (paths []string, ok bool) {
	m, err := staticpod.Parse(string(manifest))
	if err != nil {
		return nil, false
	}
	onHost := func(flag string) string {
		file := lastValue(m.Argv, flag)
		return cmp.Or(m.HostPath(file), file)
	}
	paths = []string{backup.PkiDir}
	if key := onHost("--service-account-signing-key-file"); path.IsAbs(key) { // kubeadm's certificatesDir
		paths[0] = path.Dir(key)
	}
	if config := onHost("--encryption-provider-config"); config != "" {
		paths = append(paths, path.Join("/", config))
	}
	return paths, true
}

// lastValue returns the value that counts of a flag in a command line; "" if it has none.
func lastValue(words []string, flag string) (value string) {
	for i, word := range words {
		if rest, ok := strings.CutPrefix(word, flag+"="); ok {
			value = rest
		} else if word == flag && i+1 < len(words) {
			value = words[i+1]
		}
	}
	return value
}
