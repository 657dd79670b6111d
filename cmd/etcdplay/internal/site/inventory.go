package site

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// readMain returns the main file of the inventory at path. It may be missing if path is the folder. If
// path is the file of a cluster, only is its name.
func (read Reader) readMain(path string) (_ inventory.Source, only string, _ error) {
	if main, cluster := inventory.MainOf(path); main != "" {
		if s, err := read.readIfThere(main); err != nil || s.Path != "" {
			return s, cluster, err
		}
	}
	main, _ := inventory.Paths(path)
	text, err := read(path)
	if err != nil && main != path {
		s, err := read.readIfThere(main)
		return s, "", err
	}
	return inventory.Source{Path: path, Text: text}, "", err
}

func (read Reader) readIfThere(path string) (inventory.Source, error) {
	text, err := read(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return inventory.Source{}, nil
	}
	return inventory.Source{Path: path, Text: text}, err
}

// LoadInventory reads the inventory at path for a cluster, which may be "", and adds its files to
// sources. It also returns the warnings about them.
func (read Reader) LoadInventory(path, cluster string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
	var own inventory.Source
	main, only, err := read.readMain(path)
	switch {
	case err != nil:
	case only != "":
		own.Path = path
		own.Text, err = read(path)
	case cluster != "":
		own, err = read.readIfThere(inventory.ClusterPath(path, cluster))
	}
	if err != nil {
		return nil, nil, err
	}
	if main.Path == "" && own.Path == "" {
		return nil, nil, &missingFileError{inventory.ClusterPath(path, cmp.Or(cluster, "CLUSTER"))}
	}
	for _, f := range []inventory.Source{main, own} {
		if f.Path != "" {
			sources[f.Path] = f.Text
		}
	}
	inv, ds := inventory.LoadFiles(main, own)
	return inv, ds, exit.CheckFindings(ds, sources)
}

// ReadInventory is LoadInventory for files on disk. Without a name, it takes the only cluster.
func ReadInventory(path, cluster string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
	inv, ds, err := Reader(ReadFile).LoadInventory(path, cluster, sources)
	if _, hasOwn := sources[inventory.ClusterPath(path, cluster)]; err == nil || hasOwn || clusterOfFile(path) != "" {
		return inv, ds, err
	}
	all, allErr := OpenWholeInventory(path)
	switch {
	case allErr != nil || len(all.inFolder) == 0:
		return nil, nil, err
	case cluster == "" && len(all.inFolder) == 1:
		return ReadInventory(path, all.inFolder[0], sources)
	case cluster == "":
		return nil, nil, exit.Usagef("Name one with --cluster, or use etcdplay fleet run.", "The inventory %s has %d clusters, such as %s.", path, len(all.inFolder), all.inFolder[0])
	case slices.Contains(all.inFolder, cluster):
		return nil, nil, cmp.Or(explainDeadLink(inventory.ClusterPath(path, cluster)), err)
	case errors.Is(err, fs.ErrNotExist) || ds.HasErrors():
		return nil, nil, exit.Usagef("", "The inventory %s has no cluster %q.%s", path, cluster, diag.DidYouMean(cluster, all.inFolder))
	}
	return nil, nil, err
}

// WholeInventory is an inventory with all its clusters. Its main file is read once.
type WholeInventory struct {
	path     string
	Main     inventory.Source
	loaded   *inventory.Inventory // of the main file; nil if there is none
	Warnings engine.Diagnostics   // about it
	inFolder []string             // the clusters that have their own file, by name
	has      map[string]bool      // all clusters
	only     string               // the cluster whose own file path is; "" if it is the whole inventory
}

// OpenWholeInventory reads the main file of the inventory at path, and lists its clusters.
func OpenWholeInventory(path string) (*WholeInventory, error) {
	main, only, err := Reader(ReadFile).readMain(path)
	if err != nil {
		return nil, err
	}
	w := &WholeInventory{path: path, Main: main, only: only, has: map[string]bool{}}
	if main.Path != "" {
		w.loaded, w.Warnings = inventory.LoadMain(main)
		if err := exit.CheckFindings(w.Warnings, map[string][]byte{main.Path: main.Text}); err != nil {
			return nil, err
		}
	}
	for _, name := range w.ListClusters() {
		w.has[name] = true
	}
	if only != "" {
		return w, nil
	}
	_, folder := inventory.Paths(path)
	entries, err := os.ReadDir(folder)
	if err != nil && (!errors.Is(err, fs.ErrNotExist) || main.Path == "") {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	var others []string
	for _, e := range entries {
		switch name, ok := strings.CutSuffix(e.Name(), ".hcl"); {
		case strings.HasPrefix(e.Name(), "."): // of editors, and of macOS
		case !ok:
			others = append(others, filepath.Join(folder, name))
		case !w.has[name]: // else LoadCluster reports that it is there twice
			w.inFolder, w.has[name] = append(w.inFolder, name), true
		}
	}
	for _, other := range others {
		if w.hidesCluster(other) {
			w.Warnings = append(w.Warnings, engine.Diagnostic{
				Severity: engine.Warning, Summary: "Not read", Detail: other + " is ignored. The file of a cluster is " + inventory.ClusterPath(path, "NAME") + ".",
			})
		}
	}
	slices.SortStableFunc(w.inFolder, compareNumbered)
	return w, nil
}

// clusterBlock matches the beginning of a cluster's block, and its name.
var clusterBlock = lazyregexp.New(`(?m)^\s*cluster\s+"([^"]+)"`)

// hidesCluster reports whether something in the folder that is not read seems to be meant for a cluster.
// Keys, certificates and an editor's copy of a file that is read are not.
func (w *WholeInventory) hidesCluster(path string) bool {
	if strings.EqualFold(filepath.Ext(path), ".hcl") || hasInventories(path) {
		return true
	}
	text, _ := ReadFile(path) // what cannot be read has no cluster
	return slices.ContainsFunc(clusterBlock.FindAllStringSubmatch(string(text), -1), func(found []string) bool { return !w.has[found[1]] })
}

// explainDeadLink returns an error if path is a link to a file that does not exist.
func explainDeadLink(path string) error {
	target, err := os.Readlink(path)
	if _, missing := os.Stat(path); err != nil || !errors.Is(missing, fs.ErrNotExist) {
		return nil
	}
	return engine.Tag(fmt.Errorf("%s is a link to %s, which does not exist; put that file back, or remove the link", path, target), runs.ErrInput)
}

func hasInventories(folder string) bool {
	found, _ := fs.Glob(os.DirFS(folder), "*.hcl") // the pattern is valid
	return len(found) > 0
}

// compareNumbered puts pg-2 before pg-10.
func compareNumbered(a, b string) int {
	const digits = "0123456789"
	return cmp.Or(strings.Compare(strings.TrimRight(a, digits), strings.TrimRight(b, digits)), len(a)-len(b))
}

// Path returns the path by which the inventory was opened.
func (w *WholeInventory) Path() string { return w.path }

// Has reports whether the inventory has a cluster of this name.
func (w *WholeInventory) Has(cluster string) bool { return w.has[cluster] }

// Shared returns what the main file says; nil if there is none.
func (w *WholeInventory) Shared() *inventory.Inventory { return w.loaded }

// ListClusters returns the names of all clusters, those of the main file first.
func (w *WholeInventory) ListClusters() (names []string) {
	if w.only != "" {
		return []string{w.only}
	}
	if w.loaded != nil {
		for _, c := range w.loaded.Clusters {
			names = append(names, c.Name)
		}
	}
	return append(names, w.inFolder...)
}

// LoadCluster is LoadInventory with a main file that has no other cluster.
func (w *WholeInventory) LoadCluster(name string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
	return Reader(func(path string) ([]byte, error) {
		if path == w.Main.Path {
			return w.loaded.Excerpt(name), nil
		}
		text, err := ReadFile(path)
		if err != nil {
			err = cmp.Or(explainDeadLink(path), err)
		}
		return text, err
	}).LoadInventory(w.path, name, sources)
}
