package inventory

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// An inventory NAME.hcl may have a folder NAME.d with a file for each cluster. Such a file is read
// together with the main file, and never with another one of the folder. So a run on one of a
// thousand clusters reads two files, and no mistake in another cluster's file can stop it.

// Source is a file of an inventory. A zero Source is a file that does not exist.
type Source struct {
	Path string
	Text []byte
}

// Paths returns the main file of an inventory and its folder. path is one of the two.
func Paths(path string) (main, folder string) {
	if name, isFolder := strings.CutSuffix(filepath.Clean(path), ".d"); isFolder {
		return name + ".hcl", name + ".d"
	}
	return path, strings.TrimSuffix(path, ".hcl") + ".d"
}

// MainOf returns the main file and the cluster, if path has the form of a cluster's file; else "".
func MainOf(path string) (main, cluster string) {
	main, _ = Paths(filepath.Dir(path))
	if main == filepath.Dir(path) {
		return "", ""
	}
	return main, strings.TrimSuffix(filepath.Base(path), ".hcl")
}

// ClusterPath returns where the inventory at path has the file of a cluster, if it has one.
func ClusterPath(path, cluster string) string {
	_, folder := Paths(path)
	return filepath.Join(folder, filepath.Base(cluster)+".hcl")
}

// Load reads the inventory src. Relative paths in it begin at the directory of
// path. The diagnostics are complete and in the order of the file. The
// inventory is nil if, and only if, one of them is an error.
func Load(path string, src []byte) (*Inventory, engine.Diagnostics) {
	return LoadFiles(Source{path, src}, Source{})
}

// LoadFiles is Load for the main file together with the file of one cluster. At least one must exist.
func LoadFiles(main, own Source) (*Inventory, engine.Diagnostics) {
	return (&reader{needsCluster: true}).load(main, own)
}

// LoadMain is Load for a main file whose clusters may all be in the folder.
func LoadMain(main Source) (*Inventory, engine.Diagnostics) { return (&reader{}).load(main, Source{}) }

func (r *reader) load(main, own Source) (*Inventory, engine.Diagnostics) {
	r.main, r.own = r.parse(main), r.parse(own)
	if r.main == nil && main.Path != "" || r.own == nil && own.Path != "" {
		return nil, r.found
	}
	inv := r.read()
	found := diag.Sort(r.found)
	hideSecrets(found)
	if found.HasErrors() {
		return nil, found
	}
	return inv, found
}

func (r *reader) parse(s Source) *syntax.File {
	if s.Path == "" {
		return nil
	}
	file, found := syntax.Parse(s.Path, s.Text)
	if r.found = append(r.found, found...); found.HasErrors() {
		return nil
	}
	r.found = append(r.found, file.UnusualSpaces()...)
	return file
}

// checkOwnFile reports a file of the folder that has another cluster than the one that it is named for.
func (r *reader) checkOwnFile() {
	want, has := strings.TrimSuffix(filepath.Base(r.own.Name), ".hcl"), false
	for _, b := range r.own.Body.Blocks {
		if b.Type != "cluster" || len(b.Labels) != 1 {
			continue
		}
		if has = true; b.Labels[0] != want {
			r.add(diag.NoCluster, "Cluster in the wrong file", b.LabelRanges[0], placeOf(b),
				"A file in %s contains one cluster, which must have the name of the file. Call the cluster %q, or move it to %s.hcl.", filepath.Dir(r.own.Name), want, b.Labels[0])
		}
	}
	if !has {
		main, _ := Paths(filepath.Dir(r.own.Name))
		r.add(diag.NoCluster, "No cluster", startOf(r.own), diag.Place{},
			"This file needs the block cluster %q { ... }. What several clusters share belongs in %s.", want, main)
	}
}

func startOf(f *syntax.File) hcl.Range {
	return hcl.Range{Filename: f.Name, Start: hcl.InitialPos, End: hcl.InitialPos}
}

// describeLine names the line of an earlier block, and its file if the inventory has two.
func (r *reader) describeLine(at engine.Range) string {
	if r.main == nil || r.own == nil {
		return fmt.Sprintf("line %d", at.Start.Line)
	}
	return fmt.Sprintf("line %d of %s", at.Start.Line, at.File)
}

// digestFiles returns the digest of an inventory with these files, of which one may be nil.
func digestFiles(main, own *syntax.File) string {
	switch {
	case own == nil:
		return main.Digest
	case main == nil:
		return own.Digest
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(main.Digest+own.Digest)))
}

// Machines finds machines that are members of two clusters whose files are never read together, as
// after a file was copied. Its keys are for this package only.
type Machines map[string]engine.HostSpec

// Add adds the members of a cluster, and reports those that are there already.
func (m Machines) Add(inv *Inventory, c engine.Cluster) (found engine.Diagnostics) {
	own := Machines{} // several members may be on one machine
	for _, name := range c.Members {
		h := inv.hostNamed[name]
		key := machineKey(h.spec)
		if other, taken := m[key]; taken && key != "" {
			found = append(found, diag.New(diag.SameAddress, "Two hosts on one machine", h.argumentRange("address", 0), h.block.place,
				"The host %q of another cluster, in %s, has the same address and connection: %s. Correct one of the two.", other.Name, other.Range.File, key))
		}
		own[key] = h.spec
	}
	maps.Copy(m, own)
	return found
}
