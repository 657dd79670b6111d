package planner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/managed"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// managedFile is a file that a task may edit, and the tool that manages it.
type managedFile struct{ path, tool string }

// findManaged returns the managed files among those in a task's diffs. Of a task without diffs, it reads the
// files that the task may write.
func (w *planWalk) findManaged(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, rewrites []string) (found []managedFile) {
	diffs := e.Diffs
	if e.Diff != nil {
		diffs = []engine.Diff{*e.Diff}
	}
	for _, d := range diffs {
		if tool := managed.ToolOf(d); tool != "" {
			found = append(found, managedFile{d.Path, tool})
		}
	}
	files := lists.AppendNew(writtenFiles(t.Type, e.Args), rewrites...)
	if len(diffs) > 0 || len(files) == 0 || e.Host == "" {
		return found
	}
	spec, ds := evaluate.HostSpec(w.program, t, e.Host, s)
	if ds.HasErrors() {
		return nil
	}
	host, err := w.host(ctx, spec)
	if err != nil {
		return nil // the observation of a task reports it
	}
	for _, file := range files {
		tool, err := readTool(ctx, host, file)
		if errors.Is(err, fs.ErrNotExist) && slices.Contains(rewrites, file) {
			tool = w.readToolOnMember(ctx, file)
		}
		if tool != "" {
			found = append(found, managedFile{file, tool})
		}
	}
	return found
}

// writtenFiles returns the file that the arguments of a task name, if one of them has its whole path.
func writtenFiles(t *engine.Type, args cty.Value) (files []string) {
	args, _ = args.UnmarkDeep()
	for _, name := range t.Writes {
		v := args.GetAttr(name)
		isText := v.IsKnown() && !v.IsNull() && v.Type() == cty.String
		if isText && path.IsAbs(v.AsString()) {
			files = append(files, v.AsString())
		}
	}
	return files
}

func readTool(ctx context.Context, r conn.Reader, file string) (string, error) {
	info, err := r.Stat(ctx, file)
	if err != nil || info.Size > managed.MaxSize {
		return "", err
	}
	text, err := r.ReadFile(ctx, file)
	return managed.FindTool(string(text)), err
}

// readToolOnMember returns the tool that manages a file on the host of a healthy member. A new member
// gets a copy of such a file.
func (w *planWalk) readToolOnMember(ctx context.Context, file string) string {
	look := w.env.NewLook(w.program, nil)
	for _, m := range w.plan.Cluster.Members {
		if m.Health != world.Healthy || m.Host == "" || look.At == nil {
			continue
		}
		if r, err := look.At(ctx, m.Host); err == nil {
			tool, _ := readTool(ctx, r, file) // the end of the run names the file all the same
			return tool
		}
	}
	return ""
}

// warnOfManagedFiles adds a warning for each tool whose files the run edits.
func (m *planner) warnOfManagedFiles() {
	hosts := map[string]map[string][]string{} // by tool and file
	for e := range m.plan.usualEntries() {
		for _, f := range e.managed {
			if hosts[f.tool] == nil {
				hosts[f.tool] = map[string][]string{}
			}
			hosts[f.tool][f.path] = lists.AppendNew(hosts[f.tool][f.path], e.Host)
		}
	}
	for _, tool := range slices.Sorted(maps.Keys(hosts)) {
		files := lists.Map(slices.Sorted(maps.Keys(hosts[tool])), func(file string) string {
			return file + " on " + strings.Join(slices.Sorted(slices.Values(hosts[tool][file])), ", ")
		})
		m.plan.Notes = append(m.plan.Notes, engine.Diagnostic{
			Severity: engine.Warning, Summary: "The next " + tool + " run may undo edits",
			Detail: fmt.Sprintf("This run may edit files that are managed by %s, according to their comments: %s. It ends with the values to carry over to %[1]s.",
				tool, strings.Join(files, "; ")),
		})
	}
}
