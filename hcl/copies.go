package hcl

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Shipped fragments are valid in the shipped playbooks. So if one has a finding in a site's playbook, which
// is usually a copy of a shipped one, the cause is in the site's files. The site cannot edit the fragment, so
// the finding moves to the line that it can edit.

// maxUses is how many lines of shipped fragments a finding lists.
const maxUses = 5

// inclusion is the include block in a site's file through which a shipped fragment is read.
type inclusion struct {
	file  *syntax.File
	block *hclsyntax.Block
}

// listInclusions returns the inclusions of these playbook files, by the path of the shipped fragment.
func listInclusions(playbooks []*syntax.File) map[string]inclusion {
	inclusions := map[string]inclusion{}
	for _, main := range playbooks {
		if isShipped(main.Name) {
			continue
		}
		for _, fragment := range main.WithFragments() {
			for f := fragment; isShipped(f.Name); {
				parent, block := f.IncludedBy()
				inclusions[fragment.Name] = inclusion{parent, block}
				f = parent
			}
		}
	}
	return inclusions
}

// moveToCopies moves the findings in shipped fragments to those of the playbook files that include them.
// Findings of one cause become one.
func (s *loader) moveToCopies(found engine.Diagnostics, playbooks ...*syntax.File) engine.Diagnostics {
	if len(found) == 0 {
		return found
	}
	inclusions := listInclusions(playbooks)
	var kept engine.Diagnostics
	var causes []string
	byCause := map[string]engine.Diagnostics{}
	for _, d := range found {
		if d.Subject == nil || inclusions[d.Subject.File].file == nil {
			kept = append(kept, d)
			continue
		}
		cause := d.Code + d.Summary + d.Detail
		if byCause[cause] == nil {
			causes = append(causes, cause)
		}
		byCause[cause] = append(byCause[cause], d)
	}
	for _, cause := range causes {
		same := byCause[cause]
		kept = append(kept, s.moveToCopy(same, inclusions[same[0].Subject.File]))
	}
	return kept
}

// moveToCopy returns one finding in the site's files for findings that differ only in their lines.
func (s *loader) moveToCopy(same engine.Diagnostics, in inclusion) engine.Diagnostic {
	d, main := same[0], in.file.Main()
	name, isMissing := s.missingName(d)
	d.Subject, d.In, d.Task = diag.Range(in.block.LabelRanges[0]), "include "+diag.Quote(in.block.Labels[0]), ""
	if !isMissing {
		d.Detail = "In a shipped fragment that this line includes: " + d.Detail
	} else if renamed := s.findRenamed(main, name); renamed != nil {
		d.Subject, d.In = diag.Range(renamed.at), renamed.in
		d.Detail = fmt.Sprintf("Shipped fragments use %s, which seems to have been renamed to %q here. Call it %q again.", name, renamed.name, name.name)
	} else {
		d.Detail = fmt.Sprintf("A shipped fragment that this line includes uses %s, which the playbook does not declare. "+
			"Declare it, or include the fragment that declares it.", name)
	}
	if canResolve := d.Code != string(diag.BadFragment); canResolve {
		d.Detail += "\n\nTo edit the fragments too, work on the output of " + advice.Inline("show", "--resolved", main.Name) + ", which has them written out."
	}
	d.Notes = slices.Clip(d.Notes)
	for _, other := range same[:min(len(same), maxUses)] {
		d.Notes = append(d.Notes, s.describeUse(*other.Subject))
	}
	if more := len(same) - maxUses; more > 0 {
		d.Notes = append(d.Notes, fmt.Sprintf("and %d more", more))
	}
	return d
}

// missingName returns the name that a finding says is not declared, if it says that.
func (s *loader) missingName(d engine.Diagnostic) (declaredName, bool) {
	roots := map[diag.Code]string{diag.UnknownLocal: "local", diag.UndeclaredVariable: "var", diag.UnknownTask: "task"}
	root, name, _ := strings.Cut(string(s.sources[d.Subject.File][d.Subject.Start.Byte:d.Subject.End.Byte]), ".")
	return declaredName{root, name}, name != "" && root == roots[diag.Code(d.Code)]
}

// describeUse names a line of a shipped fragment as the command show takes it, with the text of the line.
func (s *loader) describeUse(at engine.Range) string {
	src := s.sources[at.File]
	line, _, _ := bytes.Cut(src[bytes.LastIndexByte(src[:at.Start.Byte], '\n')+1:], []byte("\n"))
	text := []rune(strings.Join(strings.Fields(string(line)), " "))
	const longest = 60
	if len(text) > longest {
		text = append(text[:longest], '…')
	}
	_, name, _ := strings.Cut(strings.TrimSuffix(at.File, ".hcl"), "/fragments/")
	return fmt.Sprintf("fragment %s line %d: %s", name, at.Start.Line, string(text))
}

// adviseOnCopies adds to the first error of each copy what to do if the copy is older than the shipped fragments. Such
// an error can be anywhere in the copy, and looks like a mistake of its author.
func (s *loader) adviseOnCopies(found engine.Diagnostics) {
	isSeen := map[string]bool{}
	for i, d := range found {
		if d.Severity != engine.Error || d.Subject == nil {
			continue
		}
		file := d.Subject.File
		if isSeen[file] || !s.wantsShippedFragments[file] {
			continue
		}
		isSeen[file] = true
		if name := s.findOriginalName(s.sources[file]); name != "" {
			found[i].Detail += fmt.Sprintf("\n\nIf you copied %s from an earlier release, the copy may not fit the current fragments. "+
				"Move your changes into an extension of %[1]s (see %s), or into a new copy, which %s prints.",
				name, advice.Inline("explain", "extends"), advice.Inline("show", "--resolved", name))
		}
	}
}

// findOriginalName returns the shipped playbook that has the most lines in common with a text, or "" if those are too
// few for a copy.
func (s *loader) findOriginalName(text []byte) string {
	const fewestLines = 8 // unrelated playbooks share lines such as "}" and "locals {"
	has := map[string]bool{}
	for line := range bytes.Lines(text) {
		has[string(line)] = true
	}
	files, _ := fs.Glob(s.shipped, "*.hcl") // the pattern is valid
	best, most := "", fewestLines
	for _, file := range files {
		src, _ := fs.ReadFile(s.shipped, file) // what cannot be read has no line in common
		common := map[string]bool{}
		for line := range bytes.Lines(src) {
			if has[string(line)] {
				common[string(line)] = true
			}
		}
		if len(common) > most {
			best, most = file, len(common)
		}
	}
	return strings.TrimSuffix(best, ".hcl")
}
