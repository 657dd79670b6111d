package planner

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A draft is the content of a file with engine.UnknownText in the place of each value that only the run knows. The plan
// shows it and checks it, and a start probe tries it. No result is predicted from a draft, so no run is held to one.

// drafter is an engine.Expr that has drafts.
type drafter interface {
	Draft(*engine.Scope) cty.Value
	ListSensitiveParts(*engine.Scope) []string
}

// unknownLine matches a draft in which even the structure of a line is not known.
var unknownLine = lazyregexp.New(`(?m)^[ \t]*` + engine.UnknownText)

// listDraftable returns the arguments of which the task of an entry may get a draft.
func listDraftable(t *engine.Task, e *Entry) []string {
	switch deed := e.Deed(); {
	case e.Place != engine.InPhase, evaluate.IsHook(e.Address), e.LeftOut != "", e.Host == "":
		return nil
	case deed.File != "":
		return []string{"content"}
	case deed.Edit.SetsMember && len(t.Templates) > 0:
		return []string{"dropin", "initial_cluster"}
	}
	return nil
}

// draftArguments returns the arguments with a draft for each one that is not known; cty.NilVal if there is no such
// argument, or one has no draft.
func draftArguments(t *engine.Task, e *Entry, s *engine.Scope) cty.Value {
	if e.Args.IsWhollyKnown() {
		return cty.NilVal
	}
	attrs, draftable := evaluate.Attributes(e.Args), listDraftable(t, e)
	for _, name := range evaluate.ListUnknown(e.Args) {
		x, hasDraft := cmp.Or(t.Chosen, t).Args.Expr(name).(drafter)
		if !hasDraft || !slices.Contains(draftable, name) {
			return cty.NilVal
		}
		draft, marks := x.Draft(evaluate.Choosing(s)).Unmark()
		if draft.IsNull() || draft.Type() != cty.String {
			return cty.NilVal
		}
		isBlank := strings.Trim(draft.AsString(), " \\\n") == engine.UnknownText
		if isBlank && name != "initial_cluster" { // which is one value, and not a file
			return cty.NilVal
		}
		attrs[name] = draft.WithMarks(marks, attrs[name].Marks())
	}
	return cty.ObjectVal(attrs)
}

// listSensitiveParts returns the sensitive values from which the text of a task's file is put together. The error of a
// check, or of etcd, quotes such a value without the rest of its line.
func listSensitiveParts(t *engine.Task, e *Entry, s *engine.Scope) (parts []string) {
	attrs := evaluate.Attributes(e.Args)
	for _, name := range listDraftable(t, e) {
		v, isGiven := attrs[name]
		if !isGiven || (v.IsKnown() && !v.IsMarked()) {
			continue
		}
		if x, hasDraft := cmp.Or(t.Chosen, t).Args.Expr(name).(drafter); hasDraft {
			parts = append(parts, x.ListSensitiveParts(evaluate.Choosing(s))...)
		}
	}
	return parts
}

// draftedContent returns the draft of an entry that writes a whole file.
func (e *Entry) draftedContent() string {
	plain, _ := e.drafted.GetAttr("content").Unmark()
	return input.Restore(plain.AsString())
}

// planDraft shows and checks the draft of a task, if it has one.
func (w *planWalk) planDraft(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) error {
	if e.drafted = draftArguments(t, e, s); e.drafted == cty.NilVal {
		return w.guardPath(ctx, t, e, s)
	}
	for _, v := range evaluate.Attributes(e.drafted) {
		if text, _ := v.Unmark(); v.IsMarked() && !text.IsNull() && text.Type() == cty.String {
			e.Secrets = append(e.Secrets, text.AsString()) // as for a known argument
		}
	}
	writesWholeFile := e.Deed().File != ""
	switch {
	case e.drafted.ContainsMarked(): // each line of the diff would be a secret
	case writesWholeFile:
		w.showDraftedFile(ctx, t, e, s)
	default:
		w.showDraftedEdit(ctx, t, e, s)
	}
	switch {
	case !writesWholeFile:
		return nil
	case unknownLine.MatchString(e.draftedContent()):
		return w.guardPath(ctx, t, e, s)
	}
	if err := w.stopOnErrors(evaluate.ArgumentFinding(t, t.Type.Check(e.drafted), e.Address)); err != nil {
		w.plan.rejected = append(w.plan.rejected, *e)
		return err
	}
	return w.guardDraft(ctx, t, e, s, e.drafted)
}

// guardPath makes the checks of a file that need no content, such as that of its directory, if the content cannot be
// checked. The checks of a drop-in all need its content.
func (w *planWalk) guardPath(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) error {
	lacksOnlyContent := slices.Equal(evaluate.ListUnknown(e.Args), []string{"content"})
	if !lacksOnlyContent || !slices.Contains(listDraftable(t, e), "content") || t.Type.Purpose == engine.WritesDropin {
		return nil
	}
	attrs := evaluate.Attributes(e.Args)
	attrs["content"] = cty.StringVal(engine.UnknownText)
	return w.guardDraft(ctx, t, e, s, cty.ObjectVal(attrs))
}

// guardDraft asks the type's Guard, unless an earlier command may prepare the host. The start of a new member then
// still checks the settings.
func (w *planWalk) guardDraft(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, drafted cty.Value) error {
	if planned := w.world.Hosts[e.Host]; planned != nil && planned.RunsCommand {
		return nil
	}
	state := w.observeDraft(ctx, t, e, s, drafted)
	if !state.Known() {
		return nil
	}
	args, _ := drafted.UnmarkDeep()
	return w.planGuard(ctx, t, e, args, state)
}

// observeDraft returns a state that is not Known after any error. The run observes again, with the real arguments.
func (w *planWalk) observeDraft(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value) engine.State {
	drafted := *e
	drafted.Args = args
	read, ds := w.prepareObservation(t, &drafted, s)
	if ds.HasErrors() {
		return engine.State{}
	}
	state, _ := read(ctx)
	return state
}

// showDraftedEdit gives the entry the diffs that its type plans for the draft.
func (w *planWalk) showDraftedEdit(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) {
	if state := w.observeDraft(ctx, t, e, s, e.drafted); state.Known() {
		p := engine.Planning{World: w.world, Host: e.Host, Cluster: w.program.Cluster.On(e.Host), RunID: w.env.Identity.ID, Address: e.Address}
		planned, _ := t.Type.Plan(p, e.drafted, state)
		e.Diffs = lists.Map(planned.Diffs, func(d engine.Diff) engine.Diff { return w.wordDraft(e, d) })
		for _, d := range planned.Diffs {
			if unknownLine.MatchString(d.After) {
				w.addWarnings(engine.Diagnostics{{
					Severity: engine.Warning, Summary: "Some settings of etcd on " + e.Host + " are not checked",
					Detail: "Some lines of " + d.Path + " depend on a value that the plan does not know, so they may be neither checked nor probed.",
				}})
			}
		}
		e.templates = judgeTemplates(t, planned.Unused)
	}
}

// showDraftedFile gives the entry the diff to its draft, if the file can be read.
func (w *planWalk) showDraftedFile(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) {
	spec, ds := evaluate.HostSpec(w.program, t, e.Host, s)
	if ds.HasErrors() {
		return
	}
	host, err := w.host(ctx, spec)
	if err != nil {
		return
	}
	file := e.Deed().File
	before, err := host.ReadFile(ctx, file)
	if errors.Is(err, engine.ErrImagined) { // an earlier task writes the file too, so the diff covers both
		before, err = host.Reader.ReadFile(ctx, file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return
	}
	e.Diff = new(w.wordDraft(e, engine.Diff{Path: file, Before: string(before), After: e.draftedContent(), Exists: err == nil, Overrides: true}))
	e.Details = slices.DeleteFunc(e.Details, func(d engine.Detail) bool { return d.Value == file })
}

// wordDraft returns the diff to a draft as people read it.
func (w *planWalk) wordDraft(e *Entry, d engine.Diff) engine.Diff {
	if strings.Contains(d.After, engine.UnknownText) && !w.waitsOnlyForAddition(e) {
		d.Before = hideRemovedLines(d.Before, d.After)
	}
	d.After = strings.ReplaceAll(d.After, engine.UnknownText, "(known during the run)")
	return d
}

// waitsOnlyForAddition reports whether all that the entry lacks is from tasks that add a member, and so is not a secret.
func (w *planWalk) waitsOnlyForAddition(e *Entry) bool {
	isFromOtherTask := func(address string) bool { return !w.waitsForAddition(&Entry{Waits: []string{address}}) }
	return e.Depth == 0 && !slices.ContainsFunc(e.Waits, isFromOtherTask) // a variable of a called playbook may be from any task
}

// hideRemovedLines returns the old text of a file without the lines that a draft does not have. An unknown value may turn
// out to be a secret, and then any of these lines may have the old secret.
func hideRemovedLines(before, draft string) string {
	oldLines, newLines := strings.Split(before, "\n"), strings.Split(draft, "\n")
	for i, old := range oldLines {
		if old != "" && !slices.Contains(newLines, old) {
			oldLines[i] = "(old line)"
		}
	}
	return strings.Join(oldLines, "\n")
}

// advanceWholeFile adds to the model that the task has just written its file whole, and the draft if it has one.
func (e *Entry) advanceWholeFile(model *world.World) {
	file := e.Deed().File
	if file == "" {
		return
	}
	host := model.Host(e.Host)
	host.WrittenWhole = append(host.WrittenWhole, file)
	if e.drafted != cty.NilVal {
		host.WriteDraft(file, []byte(e.draftedContent()))
	}
}

// readerForPrecheck returns the host for the Precheck of a task. Only the start of a unit is judged by drafts.
func readerForPrecheck(t *engine.Task, host planReader) conn.Reader {
	host.readsDrafts = t.Type.Purpose == engine.RunsUnit
	return host
}
