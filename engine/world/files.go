package world

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// Files models the file system of a host in a plan. It holds only what the tasks of
// the plan change; everything else is read from the real host.
type Files struct {
	entries map[string]entry // by absolute path

	rewritten map[string]*entry // what the model had before MarkRewritten; nil for nothing
	deleted   []string          // see ListDeleted
}

type entry struct {
	state   FileState
	content []byte // of a File whose content is known
	draft   []byte // of a File whose content is known in part
	origin  string // of a Moved tree: its path on the real host
	present bool   // of an Opaque path: it exists
}

// FileState is what a plan knows of a path.
type FileState int

const (
	Real    FileState = iota // the plan does not change it: read it from the host
	Absent                   // the plan removes it or moves it away
	File                     // the plan writes it
	Dir                      // the plan creates it, empty
	Moved                    // the plan moves it here: read it from the host, at the path that Look returns
	Opaque                   // the plan changes it, with a result that is known only during the run
	Ensured                  // the plan makes sure that a directory is here; what is in it is on the host
)

// ensureFiles returns the Files of h. It creates absent ones.
func (h *Host) ensureFiles() *Files {
	if h.Files == nil {
		h.Files = &Files{entries: map[string]entry{}}
	}
	return h.Files
}

// Write records that a task writes content to path. nil means that the content is
// known only during the run.
func (h *Host) Write(path string, content []byte) {
	h.ensureFiles().entries[path] = entry{state: File, content: content}
}

// WriteDraft is Write for content that is known only during the run, and of which the plan has a draft.
func (h *Host) WriteDraft(path string, draft []byte) {
	h.ensureFiles().entries[path] = entry{state: File, draft: draft}
}

// Draft returns that of WriteDraft; nil if the path has none, or was changed since.
func (h *Host) Draft(path string) []byte {
	if h == nil || h.Files == nil {
		return nil
	}
	return h.Files.entries[path].draft
}

// Mkdir records that a task creates an empty directory at path, unless the plan
// already has one there.
func (h *Host) Mkdir(path string) {
	if s, _, _ := h.Look(path); s == Dir || s == Moved || s == Opaque {
		return
	}
	h.ensureFiles().entries[path] = entry{state: Dir}
}

// EnsureDir records that a task creates a directory at path, or changes the owner or mode of
// the one that is there.
func (h *Host) EnsureDir(path string) {
	if s, _, _ := h.Look(path); s == Real {
		h.ensureFiles().entries[path] = entry{state: Ensured}
	}
}

// Remove records that a task removes path and all below it.
func (h *Host) Remove(path string) {
	h.forgetTree(path)
	h.ensureFiles().entries[path] = entry{state: Absent}
}

// Delete is Remove for a task that frees the disk space of path.
func (h *Host) Delete(path string) {
	f := h.ensureFiles()
	switch state, origin, _ := h.Look(path); state {
	case Real, Ensured:
		f.deleted = append(f.deleted, path)
	case Moved:
		f.deleted = append(f.deleted, origin)
	}
	h.Remove(path)
}

// ListDeleted returns what Delete has recorded, by the paths on the real host. h may be nil.
func (h *Host) ListDeleted() []string {
	if h == nil || h.Files == nil {
		return nil
	}
	return h.Files.deleted
}

// MarkUnknown records that a task changes path and everything below it, with a result that
// is known only during the run.
func (h *Host) MarkUnknown(path string) {
	h.forgetTree(path)
	h.ensureFiles().entries[path] = entry{state: Opaque}
}

// MarkPresent records that after a task, path exists. Everything else about it is known only during
// the run.
func (h *Host) MarkPresent(path string) {
	h.MarkUnknown(path)
	h.Files.entries[path] = entry{state: Opaque, present: true}
}

// IsPresent reports whether the plan is certain that path exists, without knowing what is there.
func (h *Host) IsPresent(path string) bool {
	return h != nil && h.Files != nil && h.Files.entries[path].present
}

// Move records that a task moves the file or directory from to the path to.
func (h *Host) Move(from, to string) {
	f := h.ensureFiles()
	moved := map[string]entry{}
	for p, e := range f.entries {
		if isWithin(p, from) {
			if e.state == Ensured {
				e = entry{state: Opaque}
			}
			moved[to+strings.TrimPrefix(p, from)] = e
		}
	}
	if _, ok := moved[to]; !ok {
		state, origin, _ := h.Look(from)
		if state == Real {
			state, origin = Moved, from
		}
		moved[to] = entry{state: state, origin: origin}
	}
	h.forgetTree(from)
	h.forgetTree(to)
	maps.Copy(f.entries, moved)
	f.entries[from] = entry{state: Absent}
}

// Look returns the state of path in the plan. For File it also returns the content
// (nil if not known yet), for Moved the path on the real host. A path below a
// directory that the plan creates is Absent unless the plan creates it too.
func (h *Host) Look(path string) (FileState, string, []byte) {
	if h == nil || h.Files == nil {
		return Real, "", nil
	}
	for p := path; ; {
		if e, ok := h.Files.entries[p]; ok {
			rest := strings.TrimPrefix(path, p)
			switch {
			case rest == "":
				return e.state, e.origin, e.content
			case e.state == Moved:
				return Moved, e.origin + rest, nil
			case e.state == Opaque:
				return Opaque, "", nil
			case e.state == Ensured:
				return Real, "", nil
			default:
				return Absent, "", nil
			}
		}
		i := strings.LastIndexByte(p, '/')
		if i <= 0 {
			return Real, "", nil
		}
		p = p[:i]
	}
}

// Written returns the files that the plan writes or may write into a directory, sorted.
func (h *Host) Written(dir string) (paths []string) {
	if h == nil || h.Files == nil {
		return nil
	}
	for p, e := range h.Files.entries {
		if (e.state == File || e.state == Opaque) && path.Dir(p) == dir {
			paths = append(paths, p)
		}
	}
	slices.Sort(paths)
	return paths
}

func (h *Host) forgetTree(path string) {
	maps.DeleteFunc(h.ensureFiles().entries, func(p string, _ entry) bool { return isWithin(p, path) })
}

func (f *Files) clone() *Files {
	if f == nil {
		return nil
	}
	return &Files{entries: maps.Clone(f.entries), rewritten: maps.Clone(f.rewritten), deleted: slices.Clone(f.deleted)}
}

// isWithin reports whether p is dir or is below it.
func isWithin(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, dir+"/")
}

// MarkRewritten is MarkUnknown for the files of one change, which EndRewrite can take back.
func (h *Host) MarkRewritten(paths []string) {
	f := h.ensureFiles()
	f.rewritten = map[string]*entry{}
	for _, path := range paths {
		f.rewritten[path] = nil
		if e, ok := f.entries[path]; ok {
			f.rewritten[path] = &e
		}
	}
	for _, path := range paths {
		h.MarkUnknown(path)
	}
}

// EndRewrite ends the last change of MarkRewritten. If that is undone, its files are as they were before.
func (h *Host) EndRewrite(isUndone bool) {
	if h.Files == nil {
		return
	}
	for path, before := range h.Files.rewritten {
		switch {
		case !isUndone:
		case before == nil:
			delete(h.Files.entries, path)
		default:
			h.Files.entries[path] = *before
		}
	}
	h.Files.rewritten = nil
}
