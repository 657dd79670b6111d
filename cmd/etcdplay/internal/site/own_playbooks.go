package site

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// ChoosePlaybook returns the file that the inventory has for the name ref, or else ref. It says so, and warns
// of a file that the operator may have meant. inv may be nil.
func (s *Site) ChoosePlaybook(ref string, inv *inventory.Inventory) (string, error) {
	if inv == nil {
		inv = &inventory.Inventory{}
	}
	s.warnOfUnknownNames(inv)
	if !slices.Contains(ListShippedNames(), ref) {
		return ref, nil
	}
	if own, has := inv.Playbooks[ref]; has {
		if _, err := ReadFile(own.Path); err != nil {
			return "", exit.Usagef("To use the shipped playbook, name it as "+ShippedDir+ref+".", "%s names a file for %s, but %v.", describeLine(own.Range), ref, err)
		}
		s.View.Notice("playbook", "", fmt.Sprintf("Using %s for %s, as the inventory says.", own.Path, ref))
		return own.Path, nil
	}
	for _, path := range []string{ref + ".hcl", filepath.Join(filepath.Dir(inv.File), ref+".hcl")} {
		if text, err := ReadFile(path); err == nil && s.isOtherPlaybook(ref, text) {
			s.warn("A file of that name is not used", "%s is the shipped playbook, not the file %s. To run the file, pass its path. "+
				"To have it used for this name, also by repair, write playbooks { %[1]s = %[3]q } in the inventory.", ref, path, ref+".hcl")
			break
		}
	}
	return ref, nil
}

// ListShippedNames returns the names of ShippedPlaybooks, without .hcl.
func ListShippedNames() []string {
	return lists.Map(ShippedPlaybooks(), func(file string) string { return strings.TrimSuffix(file, ".hcl") })
}

func (s *Site) warnOfUnknownNames(inv *inventory.Inventory) {
	names := ListShippedNames()
	for _, name := range slices.Sorted(maps.Keys(inv.Playbooks)) {
		if !slices.Contains(names, name) {
			s.warn("Unknown playbook in the inventory", "%s names a file for %s, and no playbook of that name comes with the program.%s", describeLine(inv.Playbooks[name].Range), name, diag.DidYouMean(name, names))
		}
	}
}

// FindOwnPlaybook is ChoosePlaybook for a command that needs no inventory: if none can be read, it returns ref.
func (s *Site) FindOwnPlaybook(ref string, t Target) string {
	if path, err := s.FindInventory(&t, ""); err == nil {
		if inv, _, err := ReadCluster(path, t.Cluster); err == nil {
			return cmp.Or(inv.Playbooks[ref].Path, ref)
		}
	}
	return ref
}

// CheckOwnPlaybooks fails if a file that the inventory has for a name cannot be run with the variables of that name.
// It warns of missing optional variables.
func (s *Site) CheckOwnPlaybooks(inv *inventory.Inventory) error {
	s.warnOfUnknownNames(inv)
	for _, name := range ListShippedNames() {
		own, has := inv.Playbooks[name]
		if !has {
			continue
		}
		if _, err := ReadFile(own.Path); err != nil {
			return exit.Usagef("Correct the path, which is relative to the inventory.", "%s names a file for %s, but %v.", describeLine(own.Range), name, err)
		}
		pb, _, _, err := s.ReadPlaybook(own.Path)
		if err != nil {
			return err
		}
		shipped, _, _, err := s.ReadPlaybook(ShippedDir + name)
		if err != nil {
			return err
		}
		var optional []string
		for _, v := range ListMissingVariables(pb, shipped) {
			if v.Default == cty.NilVal {
				return exit.Usagef("Make the file extend "+name+", or declare the variable.", "%s names %s for %s, but that file has no variable %q, which check and repair pass to it.",
					describeLine(own.Range), own.Path, name, v.Name)
			}
			optional = append(optional, v.Name)
		}
		if len(optional) > 0 {
			s.warn("Your playbook lacks variables", "%s names %s for %s, but that file lacks these variables of the shipped playbook: %s. "+
				"A repair that needs one of them is refused. Make the file extend %[3]s, or copy the playbook again.",
				describeLine(own.Range), own.Path, name, strings.Join(optional, ", "))
		}
	}
	return nil
}

// ListMissingVariables returns the variables of a shipped playbook that the site's replacement does not declare.
func ListMissingVariables(own, shipped *hcl.Playbook) []hcl.Variable {
	return lists.Filter(shipped.Variables(), func(v hcl.Variable) bool { return own.Variable(v.Name) == nil })
}

// isOtherPlaybook reports whether text is a playbook, and not the shipped one. It may be a file of values.
func (s *Site) isOtherPlaybook(name string, text []byte) bool {
	shipped, _ := s.readShipped(ShippedDir + name + ".hcl") // the program has it
	return bytes.Contains(text, []byte(`playbook "`)) && !bytes.Equal(shipped, text)
}

// WarnOfShippedCalls warns if pb calls a shipped playbook for which the inventory has another file.
func (s *Site) WarnOfShippedCalls(pb *hcl.Playbook, inv *inventory.Inventory) {
	for _, name := range slices.Sorted(maps.Keys(inv.Playbooks)) {
		own := inv.Playbooks[name]
		if _, uses := pb.Sources()[own.Path]; !uses && CallsShipped(pb, name) {
			s.warn("A shipped playbook is called", "%s calls the shipped %s, not %s: the inventory only decides what a name on the command line means. "+
				"For steps around each stop of a member, write a hook.", pb.Header.Name, name, own.Path)
		}
	}
}

func describeLine(r engine.Range) string { return fmt.Sprintf("%s line %d", r.File, r.Start.Line) }

func (s *Site) warn(summary, format string, args ...any) {
	s.View.Findings(engine.Diagnostics{{Severity: engine.Warning, Summary: summary, Detail: fmt.Sprintf(format, args...)}}, nil)
}

// CallsShipped reports whether a playbook calls the shipped one of this name, directly or through others.
func CallsShipped(pb *hcl.Playbook, name string) bool {
	return pb.Calls(ShippedDir+name+".hcl") || pb.Calls(hcl.Shipped+"/"+name+".hcl")
}
