package hcl

import (
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// declaredName is a name as expressions write it. root is var, local or task.
type declaredName struct{ root, name string }

func (n declaredName) String() string { return n.root + "." + n.name }

// declaration is where and how a file declares a name.
type declaration struct {
	declaredName
	at    hcl.Range // of the name
	in    string    // the block
	words []string  // of the whole declaration
}

// findRenamed returns the declaration in a copy that had this name in the shipped playbook: one whose name
// is new, and which has the same text or a similar name. It returns nil if there is none.
func (s *loader) findRenamed(main *syntax.File, missing declaredName) *declaration {
	original := s.findOriginal(main)
	if original == nil {
		return nil
	}
	shipped := listDeclarations(original)
	find := func(name declaredName) int {
		return slices.IndexFunc(shipped, func(d declaration) bool { return d.declaredName == name })
	}
	before := find(missing)
	if before < 0 {
		return nil
	}
	var similar *declaration
	for _, d := range listDeclarations(main) {
		if d.root != missing.root || find(d.declaredName) >= 0 {
			continue
		}
		hasSameText := slices.EqualFunc(shipped[before].words, d.words, func(was, is string) bool {
			return was == is || (was == missing.name && is == d.name)
		})
		if hasSameText {
			return &d
		}
		if similar == nil && diag.Closest(missing.name, []string{d.name}) != "" {
			similar = &d
		}
	}
	return similar
}

// findOriginal returns the shipped playbook of which a file is a copy, with its fragments; nil if there is none.
func (s *loader) findOriginal(main *syntax.File) *syntax.File {
	name := s.findOriginalName(main.Source)
	if name == "" {
		return nil
	}
	path := Shipped + "/" + name + ".hcl"
	other := newLoader(Options{Shipped: s.shipped, Cache: s.cache}) // its files are not sources of the playbook
	src, err := other.read(path)
	if err != nil {
		return nil
	}
	file, found := other.parseFile(path, src)
	if found.HasErrors() || other.readFragments(file).HasErrors() {
		return nil
	}
	return file
}

// listDeclarations returns the variables, locals and tasks of a playbook's file and of its fragments. Of a
// site's playbook, it leaves out the shipped fragments.
func listDeclarations(main *syntax.File) (list []declaration) {
	for _, f := range main.WithFragments() {
		if isShipped(f.Name) == isShipped(main.Name) {
			list = append(list, declarationsIn(f, f.Body)...)
		}
	}
	return list
}

func declarationsIn(f *syntax.File, body *hclsyntax.Body) (list []declaration) {
	add := func(root, name string, at, whole hcl.Range, in string) {
		words := strings.FieldsFunc(string(whole.SliceBytes(f.Source)), func(r rune) bool {
			return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
		})
		list = append(list, declaration{declaredName{root, name}, at, in, words})
	}
	for _, b := range body.Blocks {
		switch {
		case b.Type == "locals":
			for _, a := range b.Body.Attributes {
				add("local", a.Name, a.NameRange, a.SrcRange, b.Type)
			}
		case b.Type == "variable" && len(b.Labels) == 1:
			add("var", b.Labels[0], b.LabelRanges[0], b.Range(), "variable "+diag.Quote(b.Labels[0]))
		case b.Type == "task" && len(b.Labels) == 2:
			add("task", b.Labels[1], b.LabelRanges[1], b.Range(), "task "+diag.Quote(b.Labels[0])+" "+diag.Quote(b.Labels[1]))
		default:
			list = append(list, declarationsIn(f, b.Body)...)
		}
	}
	slices.SortFunc(list, func(a, b declaration) int { return a.at.Start.Byte - b.at.Start.Byte })
	return list
}
