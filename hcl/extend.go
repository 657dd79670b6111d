package hcl

import (
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// maxExtendsDepth is how many playbooks can extend each other in a row.
const maxExtendsDepth = 5

// Shipped is the prefix of paths to files that come with the program. Such a path means
// the same in every playbook.
const Shipped = "etcdplay:playbooks"

// mergeWithBase merges a site playbook with the one it extends, which can be a site
// playbook too. Any other playbook is returned unchanged. files are the files that led
// here, this one last. The result is nil if the base cannot be loaded.
func (s *loader) mergeWithBase(p *syntax.Playbook, files []string) (*syntax.Playbook, engine.Diagnostics) {
	if p.Site == nil {
		return p, nil
	}
	e := p.Site.Extends
	finding := func(code diag.Code, summary, format string, args ...any) engine.Diagnostics {
		return engine.Diagnostics{diag.New(code, summary, e.PathRange, e.Place, format, args...)}
	}
	if e.Path == "" || e.Constraint == nil {
		if e.Path == "" && e.PathRange.Filename != "" {
			return nil, finding(diag.BaseUnreadable, "Missing base playbook", "Write the path of the playbook to extend, relative to this file, or the name of a playbook that comes with etcdplay.")
		}
		return nil, nil // already reported
	}
	if filepath.IsAbs(e.Path) {
		return nil, finding(diag.BaseUnreadable, "Relative path required", "The path of the base must be relative to the file that it is written in, for example \"../replace-member.hcl\".")
	}
	name, src, err := s.readBase(p.File.Name, e.Path)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) && s.shipped != nil && !strings.ContainsAny(e.Path, `/\`) {
			return nil, finding(diag.BaseUnreadable, "Unknown base playbook", "There is no file %s, and etcdplay has no playbook of that name.%s", name, s.suggestShipped(e.Path))
		}
		return nil, finding(diag.BaseUnreadable, "Base playbook cannot be read", "%s: %s.", name, withoutPath(err))
	}
	if i := slices.Index(files, name); i >= 0 {
		return nil, finding(diag.BaseCycle, "Playbook extends itself", "%s extends itself: %s. Remove one of these extends blocks.",
			name, strings.Join(append(slices.Clone(files[i:]), name), " -> "))
	}
	if len(files) >= maxExtendsDepth {
		return nil, finding(diag.BaseDepth, "Too many nested extends", "Playbooks can extend each other up to %d levels deep, and %s exceeds that: %s.",
			maxExtendsDepth, name, strings.Join(append(slices.Clone(files), name), " -> "))
	}
	base, found := s.decodeFile(name, src)
	if base == nil {
		return nil, found
	}
	if ds := checkBaseVersion(e, base); ds.HasErrors() {
		return nil, append(found, ds...)
	}
	base, more := s.mergeWithBase(base, append(slices.Clone(files), name))
	found = append(found, more...)
	if base == nil {
		return nil, found
	}
	out, more := syntax.Extend(p, base)
	return out, append(found, more...)
}

// readBase reads the playbook that an extends block in file names: by a path relative to
// the file, or by name one that comes with the program.
func (s *loader) readBase(file, ref string) (name string, src []byte, err error) {
	name = filepath.Join(filepath.Dir(file), filepath.FromSlash(ref))
	if strings.HasPrefix(ref, Shipped+"/") {
		name = path.Clean(ref)
	}
	src, err = s.read(name)
	if err != nil && s.shipped != nil && !strings.ContainsAny(ref, `/\`) {
		own := Shipped + "/" + strings.TrimSuffix(ref, ".hcl") + ".hcl"
		if src, err := s.read(own); err == nil {
			return own, src, nil
		}
	}
	return name, src, err
}

// suggestShipped suggests a playbook that comes with the program and has a similar name.
func (s *loader) suggestShipped(ref string) string {
	files, err := fs.Glob(s.shipped, "*.hcl")
	if err != nil {
		panic(err) // only for an invalid pattern
	}
	for i := range files {
		files[i] = strings.TrimSuffix(files[i], ".hcl")
	}
	return diag.DidYouMean(ref, files)
}

// Changes lists the differences between a site playbook and the one it extends, and those
// of the playbooks that it calls.
func (p *Playbook) Changes() []engine.SiteChange { return p.siteChanges("") }

func (p *Playbook) siteChanges(prefix string) []engine.SiteChange {
	var list []engine.SiteChange
	for _, c := range p.Playbook.Playbook.Changes {
		e := engine.SiteChange{Kind: string(c.Kind), What: c.What, Why: c.Why, File: c.Range.Filename, Line: c.Range.Start.Line}
		if c.Task != "" {
			e.Task = prefix + "task." + c.Task
		}
		list = append(list, e)
	}
	for _, t := range p.Tasks {
		if callee := p.callees[t.Task]; callee != nil {
			list = append(list, callee.siteChanges(prefix+"task."+t.Name+"/")...)
		}
	}
	return list
}

// checkBaseVersion reports whether the version of the base meets the constraint in the
// extends block.
func checkBaseVersion(e *syntax.Extends, base *syntax.Playbook) engine.Diagnostics {
	if base.Header.Version == "" {
		return engine.Diagnostics{diag.New(diag.BaseVersion, "Base playbook has no version", e.Range, e.Place,
			"%s has no version in its playbook block, so the version in extends cannot be checked. Write version = \"1.0.0\" there.", base.File.Name)}
	}
	have, err := version.NewSemver(base.Header.Version)
	if err != nil || e.Constraint.Check(have) {
		return nil // an invalid version is reported by package syntax
	}
	return engine.Diagnostics{diag.New(diag.BaseVersion, "Base playbook version does not match", e.Range, e.Place,
		"%s is version %s, and this site playbook was written for %s. Compare the two, then change the constraint.",
		base.File.Name, base.Header.Version, e.Version)}
}
