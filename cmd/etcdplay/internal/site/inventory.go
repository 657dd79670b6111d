package site

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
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
	addSources(sources, main, own)
	inv, ds := inventory.LoadFiles(main, own)
	return inv, ds, exit.CheckFindings(ds, sources)
}

func addSources(to map[string][]byte, files ...inventory.Source) {
	for _, f := range files {
		if f.Path != "" {
			to[f.Path] = f.Text
		}
	}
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
		return Reader(ReadFile).LoadInventory(path, all.inFolder[0], sources)
	case cluster == "":
		return nil, nil, exit.Usagef("Name one with --cluster, or use etcdplay fleet run.", "The inventory %s has %d clusters, such as %s.", path, len(all.inFolder), all.inFolder[0])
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
	only     string               // the cluster whose own file path is; "" if it is the whole inventory
}

// OpenWholeInventory reads the main file of the inventory at path, and lists its clusters.
func OpenWholeInventory(path string) (*WholeInventory, error) {
	main, only, err := Reader(ReadFile).readMain(path)
	if err != nil {
		return nil, err
	}
	w := &WholeInventory{path: path, Main: main, only: only}
	if main.Path != "" {
		w.loaded, w.Warnings = inventory.LoadMain(main)
		if err := exit.CheckFindings(w.Warnings, map[string][]byte{main.Path: main.Text}); err != nil {
			return nil, err
		}
	}
	if only != "" {
		return w, nil
	}
	_, folder := inventory.Paths(path)
	entries, err := os.ReadDir(folder)
	if err != nil && (!errors.Is(err, fs.ErrNotExist) || main.Path == "") {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	for _, e := range entries {
		switch name, ok := strings.CutSuffix(e.Name(), ".hcl"); {
		case strings.HasPrefix(e.Name(), "."): // of editors, and of macOS
		case ok:
			w.inFolder = append(w.inFolder, name)
		case e.IsDir() && hasInventories(filepath.Join(folder, name)), strings.EqualFold(filepath.Ext(name), ".hcl"):
			w.Warnings = append(w.Warnings, engine.Diagnostic{
				Severity: engine.Warning, Summary: "Not read", Detail: filepath.Join(folder, name) + " is left out. The file of a cluster is " + inventory.ClusterPath(path, "NAME") + ".",
			})
		}
	}
	slices.SortStableFunc(w.inFolder, compareNumbered)
	return w, nil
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
		return ReadFile(path)
	}).LoadInventory(w.path, name, sources)
}
