// Package hcl reads playbooks and turns them into an engine.Program. It knows how files
// call and extend each other, where the values of variables come from, and how an
// expression gets its value during a run. It must not know what a task type does, and it
// does not connect to anything.
//
// The HCL library, github.com/hashicorp/hcl/v2, is called hcl too. A file imports only one
// of the two, under its own name: in this package and those below it, hcl is the library;
// in cmd, hcl is this package.
//
// Begin reading at Load, which parses, merges and checks the files, and Playbook.Bind,
// which adds an inventory and the values of variables.
package hcl

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Options are the task types, versions and files that playbooks are loaded with.
type Options struct {
	Types       []*engine.Type
	ToolVersion string // of etcdplay, for required_version; "" is not checked
	// ReadFile reads a file by its path. Nil means the file system, where only regular
	// files are read.
	ReadFile func(path string) ([]byte, error)
	// Shipped holds the playbooks that come with the program, which site playbooks can
	// extend by name; nil without any.
	Shipped fs.FS
	// Cache saves parsing the files that have not changed since an earlier load; it may be nil.
	Cache *syntax.Cache
}

// Playbook is a loaded playbook, with the playbooks that it calls.
type Playbook struct {
	*check.Playbook
	callees map[*syntax.Task]*Playbook
	folders map[*syntax.File]*check.Folder
	loader  *loader
	digest  string   // of this playbook, of those it extends and of those it calls
	valid   bool     // Load found no errors
	whole   bool     // all its files were read and merged, so that it can be resolved despite errors
	uses    sync.Map // *syntax.Expr to *uses, of those that were asked for

	findInfluences sync.Once
	influences     map[string]influence // by variable; see influenceOf

	taskNames    cty.Value                       // run.tasks
	ownTemplates map[string][]engine.OwnTemplate // by task
	planWarnings engine.Diagnostics              // see engine.Program.Warnings
}

// loader loads a playbook and those that it calls, which share it.
type loader struct {
	types       *check.Types
	tool        string
	read        func(path string) ([]byte, error)
	shipped     fs.FS         // may be nil
	cache       *syntax.Cache // may be nil
	sources     map[string][]byte
	templates   *eval.Templates
	siteFolders []string        // in which a site may expect its templates to be found
	borrowed    map[string]bool // the paths of templates that do not exist, for which shipped ones are taken

	wantsShippedFragments map[string]bool // the site's files that include a fragment which is not beside them

	shippedVariables sync.Map // answers of isShippedVariable, by the text of the declaration
	folders          map[string]*check.Folder
	loaded           map[string]*Playbook // called playbooks by path; nil for one that cannot be loaded
	calleeFindings   engine.Diagnostics   // in called playbooks
}

// Load reads the playbook at path and those that it calls, and checks everything that does
// not need an inventory. It returns all findings, in the order of the source. The playbook
// is never nil: with errors it still has its sources and the declarations that could be
// read.
func Load(path string, o Options) (*Playbook, engine.Diagnostics) {
	s := newLoader(o)
	src, err := s.read(path)
	if err != nil {
		return s.emptyPlaybook(path), engine.Diagnostics{unreadableFile(path, err)}
	}
	s.siteFolders = []string{filepath.Dir(path)}
	if s.equalsShipped(filepath.Base(path), src) {
		s.siteFolders = append(s.siteFolders, ".")
	}
	p, found := s.loadPlaybook(path, src, nil)
	found = append(found, s.calleeFindings...)
	s.adviseOnCopies(found)
	if p == nil {
		return s.emptyPlaybook(path), found
	}
	p.valid = !found.HasErrors()
	return p, found
}

func newLoader(o Options) *loader {
	s := &loader{
		types:    check.NewTypes(o.Types),
		tool:     o.ToolVersion,
		read:     o.ReadFile,
		shipped:  o.Shipped,
		cache:    o.Cache,
		sources:  map[string][]byte{},
		borrowed: map[string]bool{},
		folders:  map[string]*check.Folder{},
		loaded:   map[string]*Playbook{},

		wantsShippedFragments: map[string]bool{},
	}
	s.setReaders()
	return s
}

// emptyPlaybook returns a playbook without content, for a file that could not be read.
func (s *loader) emptyPlaybook(path string) *Playbook {
	file := &syntax.File{Name: path}
	return &Playbook{Playbook: &check.Playbook{Playbook: &syntax.Playbook{File: file}}, loader: s}
}

// loadPlaybook reads one playbook; stack holds the files that led to it.
func (s *loader) loadPlaybook(path string, src []byte, stack []string) (*Playbook, engine.Diagnostics) {
	decoded, found := s.decodeFile(path, src)
	if decoded == nil {
		return nil, found
	}
	decoded, more := s.mergeWithBase(decoded, []string{filepath.Clean(path)})
	found = append(found, more...)
	if decoded == nil {
		return nil, diag.Sort(found)
	}
	found = append(found, warnOfInternalLocals(decoded)...)
	return s.checkPlaybook(decoded, append(stack, filepath.Clean(path)), found)
}

// checkPlaybook loads what a playbook calls, and checks it. stack ends with its own file; found is what
// was found in it so far.
func (s *loader) checkPlaybook(decoded *syntax.Playbook, stack []string, found engine.Diagnostics) (*Playbook, engine.Diagnostics) {
	p := &Playbook{
		callees: map[*syntax.Task]*Playbook{},
		folders: map[*syntax.File]*check.Folder{},
		loader:  s,
	}
	p.whole = decoded.Site == nil || !found.HasErrors()
	var layers []*syntax.File
	for layer := decoded; layer != nil; layer = layer.Base {
		layers = append(layers, layer.File)
		for _, f := range layer.File.WithFragments() {
			p.folders[f] = s.openFolder(f)
		}
	}
	for _, l := range decoded.Locals { // a hook has those of both files of its inventory
		if p.folders[l.Expr.File] == nil {
			p.folders[l.Expr.File] = s.openFolder(l.Expr.File)
		}
	}
	found = append(found, s.loadCallees(p, decoded, stack)...)
	in := check.Input{
		Playbook:  decoded,
		Types:     s.types,
		HasErrors: found.HasErrors(),
		Folders:   p.folders,
		Callees:   map[*syntax.Task]*check.Playbook{},
	}
	for t, callee := range p.callees {
		in.Callees[t] = callee.Playbook
	}
	checked, more := check.Check(in)
	p.Playbook = checked
	p.digest = p.computeDigest()
	p.taskNames = p.listTaskNames()
	p.ownTemplates = s.findOwnTemplates(p)
	found = diag.Sort(s.moveToCopies(append(found, more...), layers...))
	p.planWarnings = p.listPlanWarnings(found)
	return p, found
}

func (p *Playbook) listTaskNames() cty.Value {
	return toTextList(lists.Map(p.Tasks, func(t *check.Task) string { return t.Name }))
}

// listReliedOn returns run.relied_on.
func (p *Playbook) listReliedOn() cty.Value {
	items := lists.Map(p.Playbook.Playbook.Changes, func(c syntax.Change) string { return c.ReliesOn })
	return toTextList(lists.Without(items, ""))
}

func toTextList(texts []string) cty.Value {
	if len(texts) == 0 {
		return cty.ListValEmpty(cty.String)
	}
	return cty.ListVal(lists.Map(texts, cty.StringVal))
}

// listPlanWarnings returns the findings that a plan repeats, with those of the called playbooks.
func (p *Playbook) listPlanWarnings(found engine.Diagnostics) engine.Diagnostics {
	warnings := lists.Filter(found, diag.IsRepeatedInPlan)
	var called []*Playbook
	for _, t := range p.Tasks {
		if callee := p.callees[t.Task]; callee != nil {
			called = lists.AppendNew(called, callee)
		}
	}
	for _, callee := range called {
		warnings = append(warnings, callee.planWarnings...)
	}
	return warnings
}

// decodeFile parses and decodes one file, with its fragments.
func (s *loader) decodeFile(path string, src []byte) (*syntax.Playbook, engine.Diagnostics) {
	file, found := s.parseFile(path, src)
	if !found.HasErrors() {
		found = s.moveToCopies(s.readFragments(file), file)
	}
	if found.HasErrors() {
		return nil, found
	}
	return syntax.Decode(file, s.tool)
}

// parseFile parses a file, and keeps its text for findings.
func (s *loader) parseFile(path string, src []byte) (*syntax.File, engine.Diagnostics) {
	file, found := s.cache.Parse(path, src)
	if s.sources[path] = src; file != nil {
		s.sources[path] = file.Source
	}
	return file, found
}

// openFolder returns the functions and templates for expressions in a file, whose paths are
// relative to its folder.
func (s *loader) openFolder(file *syntax.File) *check.Folder {
	dir := file.Folder()
	if known := s.folders[dir]; known != nil {
		return known
	}
	s.folders[dir] = &check.Folder{
		Functions: &hcl.EvalContext{Functions: eval.Table(s.templates, dir)},
		Template: func(name string) error {
			_, err := s.templates.Load(dir, name)
			return err
		},
		Text: func(name string) error {
			_, err := s.templates.Text(dir, name)
			return err
		},
	}
	return s.folders[dir]
}

// Digest returns the digest that programs made from the playbook have.
func (p *Playbook) Digest() string { return p.digest }

// computeDigest returns the digest of the playbook, of those it extends and of those it
// calls, in this order, each with its fragments.
func (p *Playbook) computeDigest() string {
	h := sha256.New()
	for layer := p.Playbook.Playbook; layer != nil; layer = layer.Base {
		for _, f := range layer.File.WithFragments() {
			fmt.Fprintln(h, f.Digest)
		}
	}
	for _, t := range p.Tasks {
		if c := p.callees[t.Task]; c != nil {
			fmt.Fprintln(h, c.digest)
		}
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}

// UsesPath reports whether the playbook, or one that it calls, refers to path.playbook.
func (p *Playbook) UsesPath() bool {
	return p.Playbook.UsesPath || slices.ContainsFunc(slices.Collect(maps.Values(p.callees)), (*Playbook).UsesPath)
}

// Sources returns every file that was read by its path, with \n as line ends. Findings show
// lines of them, and a run keeps copies.
func (p *Playbook) Sources() map[string][]byte { return maps.Clone(p.loader.sources) }

// Counts are the numbers of parts in a playbook, without those that it calls.
type Counts struct {
	Language, Variables, Phases, Tasks int
}

// Summary counts the parts of a playbook.
func Summary(p *Playbook) Counts {
	c := Counts{Language: p.Header.Language, Variables: len(p.Playbook.Variables), Tasks: len(p.Tasks)}
	for _, ph := range p.Phases {
		if ph.Name != "" {
			c.Phases++
		}
	}
	return c
}

// String returns the counts as the validate command prints them: "language 1, 5 variables,
// 3 phases, 18 tasks".
func (c Counts) String() string {
	return fmt.Sprintf("language %d, %s, %s, %s", c.Language, prose.Count(c.Variables, "variable"), prose.Count(c.Phases, "phase"), prose.Count(c.Tasks, "task"))
}
