package main

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// findInventory returns the path of the inventory to use with the playbook. The file of a cluster
// also chooses that cluster.
func (t *target) findInventory(playbook, fromEnv string) (string, error) {
	path, err := t.searchInventory(playbook, fromEnv)
	if err != nil {
		return "", err
	}
	path = resolveInventory(path)
	own := clusterOfFile(path)
	if own != "" && t.cluster != "" && t.cluster != own {
		main, _ := inventory.MainOf(path)
		return "", usageErrorf("For all clusters: --inventory "+main, "%s is the file of cluster %s, not of %s.", path, own, t.cluster)
	}
	t.cluster = cmp.Or(own, t.cluster)
	return path, nil
}

func (t *target) searchInventory(playbook, fromEnv string) (string, error) {
	if given := cmp.Or(t.inventory, fromEnv); given != "" {
		return given, nil
	}
	const file, folder = "inventory.hcl", "inventory.d"
	beside := filepath.Dir(playbook)
	for _, path := range []string{filepath.Join(beside, file), file, filepath.Join(beside, folder), folder} {
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", usageErrorf("Give one with --inventory FILE or in ETCDPLAY_INVENTORY. To practice, etcdplay sandbox up creates a cluster with its inventory.",
		"No inventory found: there is no %s beside the playbook or in this folder.", file)
}

// fileReader returns the content of a file. If there is none, the error wraps fs.ErrNotExist.
type fileReader func(path string) ([]byte, error)

// readerOf returns the reader of files that are in memory, by their paths.
func readerOf(files map[string][]byte) fileReader {
	return func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return text, nil
		}
		return nil, &missingFileError{path}
	}
}

// readMain returns the main file of the inventory at path. It may be missing if path is the folder. If
// path is the file of a cluster, only is its name.
func (read fileReader) readMain(path string) (_ inventory.Source, only string, _ error) {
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

func (read fileReader) readIfThere(path string) (inventory.Source, error) {
	text, err := read(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return inventory.Source{}, nil
	}
	return inventory.Source{Path: path, Text: text}, err
}

// loadInventory reads the inventory at path for a cluster, which may be "", and adds its files to
// sources. It also returns the warnings about them.
func (read fileReader) loadInventory(path, cluster string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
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
	return inv, ds, checkFindings(ds, sources)
}

func addSources(to map[string][]byte, files ...inventory.Source) {
	for _, f := range files {
		if f.Path != "" {
			to[f.Path] = f.Text
		}
	}
}

// readInventory is loadInventory for files on disk. Without a name, it takes the only cluster.
func readInventory(path, cluster string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
	inv, ds, err := fileReader(readInput).loadInventory(path, cluster, sources)
	if _, hasOwn := sources[inventory.ClusterPath(path, cluster)]; err == nil || hasOwn || clusterOfFile(path) != "" {
		return inv, ds, err
	}
	all, allErr := openWholeInventory(path)
	switch {
	case allErr != nil || len(all.inFolder) == 0:
		return nil, nil, err
	case cluster == "" && len(all.inFolder) == 1:
		return fileReader(readInput).loadInventory(path, all.inFolder[0], sources)
	case cluster == "":
		return nil, nil, usageErrorf("Name one with --cluster, or use etcdplay fleet run.", "The inventory %s has %d clusters, such as %s.", path, len(all.inFolder), all.inFolder[0])
	case errors.Is(err, fs.ErrNotExist) || ds.HasErrors():
		return nil, nil, usageErrorf("", "The inventory %s has no cluster %q.%s", path, cluster, diag.DidYouMean(cluster, all.inFolder))
	}
	return nil, nil, err
}

// readInventory is the function of that name, except for a run that is to be closed. That
// has to be possible whatever has become of the inventory, so the run's copy is used, and
// the files only say how to connect.
func (a *app) readInventory(t target, path string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
	read := readInventory
	if a.sent != nil {
		read = a.sent.loadInventory
	}
	now, ds, err := read(path, t.cluster, sources)
	if t.closes == nil {
		return now, ds, err
	}
	copies := map[string][]byte{}
	before, _, unusable := fileReader(t.closes.Source).loadInventory(path, t.cluster, copies)
	if unusable != nil {
		return now, ds, err
	}
	before.Notices = nil // the copy does not have their URLs
	if maps.Copy(sources, copies); err == nil {
		before = before.ReachedAs(now, t.closes.Cluster)
	}
	return before, nil, nil
}

// wholeInventory is an inventory with all its clusters. Its main file is read once.
type wholeInventory struct {
	path     string
	main     inventory.Source
	loaded   *inventory.Inventory // of the main file; nil if there is none
	warnings engine.Diagnostics   // about it
	inFolder []string             // the clusters that have their own file, by name
	only     string               // the cluster whose own file path is; "" if it is the whole inventory
}

func openWholeInventory(path string) (*wholeInventory, error) {
	main, only, err := fileReader(readInput).readMain(path)
	if err != nil {
		return nil, err
	}
	w := &wholeInventory{path: path, main: main, only: only}
	if main.Path != "" {
		w.loaded, w.warnings = inventory.LoadMain(main)
		if err := checkFindings(w.warnings, map[string][]byte{main.Path: main.Text}); err != nil {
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
			w.warnings = append(w.warnings, engine.Diagnostic{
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

// listClusters returns the names of all clusters, those of the main file first.
func (w *wholeInventory) listClusters() (names []string) {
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

// loadCluster is loadInventory with a main file that has no other cluster.
func (w *wholeInventory) loadCluster(name string, sources map[string][]byte) (*inventory.Inventory, engine.Diagnostics, error) {
	return fileReader(func(path string) ([]byte, error) {
		if path == w.main.Path {
			return w.loaded.Excerpt(name), nil
		}
		return readInput(path)
	}).loadInventory(w.path, name, sources)
}

// expandVarsFiles puts the name of the cluster in the place of {cluster}.
func expandVarsFiles(paths []string, cluster string) (expanded []string) {
	for _, path := range paths {
		expanded = append(expanded, strings.ReplaceAll(path, "{cluster}", cluster))
	}
	return expanded
}
