package managed

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// Edit is one change of a managed file. It has no secrets, so it may be recorded.
type Edit struct {
	Tool    string    `json:"tool"`
	Host    string    `json:"host"`
	File    string    `json:"file"`
	Old     []Setting `json:"old,omitempty"` // that the file no longer has
	New     []Setting `json:"new,omitempty"`
	Removed bool      `json:"removed,omitempty"` // the whole file
	Unsure  bool      `json:"-"`                 // it was begun, and may not have been made
}

// ToolOf returns the tool that manages the file of a diff; "" if none does, or the content stays.
// A marker in the new content counts too: a new member gets a copy of another member's file.
func ToolOf(d engine.Diff) string {
	if d.Before == d.After && !d.Removed {
		return ""
	}
	return cmp.Or(FindTool(d.Before), FindTool(d.After))
}

// NewEdit returns what a diff changes in a managed file; ok is false for any other file. A value is masked if it
// looks like a secret, or if isSecret says so.
func NewEdit(host string, d engine.Diff, isSecret func(value string) bool) (e Edit, ok bool) {
	e = Edit{Tool: ToolOf(d), Host: host, File: d.Path, Removed: d.Removed}
	if e.Tool == "" || e.Removed {
		return e, e.Tool != ""
	}
	mask := func(s Setting) Setting {
		looksSecret := secret.IsName(s.Name) || secret.InFile(s.Name+"="+s.Value)
		if s.Name == "" || looksSecret || isSecret(s.Value) {
			s.Value = secret.Masked
		}
		return s
	}
	before, after := listSettings(d.Before), listSettings(d.After)
	e.Old = lists.Map(lists.Without(before, after...), mask)
	e.New = lists.Map(lists.Without(after, before...), mask)
	return e, true
}

// Change is what a run has done to a managed file.
type Change string

const (
	SettingSet     Change = "set"
	SettingRemoved Change = "removed"
	LinesChanged   Change = "other_lines" // that are not settings; their text may be a secret
	FileRemoved    Change = "file_removed"
)

// Value is one thing to carry over to the tool that manages a file.
type Value struct {
	Tool    string `json:"tool"`
	Host    string `json:"host"`
	File    string `json:"file"`
	Change  Change `json:"change"`
	Setting string `json:"setting,omitempty"`
	Value   string `json:"value,omitempty"`  // "(sensitive)" for a secret
	Unsure  bool   `json:"unsure,omitempty"` // the run stopped while it wrote the file
}

// ListValues returns what the edits of a run add up to, by host and file. A setting that has got its
// old value again is left out, unless that is a secret: masked values cannot be compared.
func ListValues(edits []Edit) (values []Value) {
	var sums []Edit
	for _, e := range edits {
		sum := lists.Find(sums, func(s Edit) bool { return s.Host == e.Host && s.File == e.File })
		if sum == nil {
			sums = append(sums, Edit{Tool: e.Tool, Host: e.Host, File: e.File})
			sum = &sums[len(sums)-1]
		}
		sum.add(e)
	}
	slices.SortFunc(sums, func(a, b Edit) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.File, b.File)) })
	for _, sum := range sums {
		values = append(values, sum.listValues()...)
	}
	return values
}

// add makes sum the edit that does the same as sum and then next.
func (sum *Edit) add(next Edit) {
	isPlain := func(s Setting) bool { return s.Value != secret.Masked }
	takenBack := lists.Filter(next.Old, func(s Setting) bool { return slices.Contains(sum.New, s) })
	putBack := lists.Filter(next.New, func(s Setting) bool { return isPlain(s) && slices.Contains(sum.Old, s) })
	sum.Old = lists.AppendNew(lists.Without(sum.Old, putBack...), lists.Without(next.Old, takenBack...)...)
	sum.New = lists.AppendNew(lists.Without(sum.New, takenBack...), lists.Without(next.New, putBack...)...)
	sum.Removed = next.Removed
	sum.Unsure = sum.Unsure || next.Unsure
}

func (sum *Edit) listValues() (values []Value) {
	add := func(change Change, s Setting) {
		if s.Name == "" && change != FileRemoved {
			change, s = LinesChanged, Setting{}
		}
		values = lists.AppendNew(values, Value{
			Tool: sum.Tool, Host: sum.Host, File: sum.File, Change: change, Setting: s.Name, Value: s.Value, Unsure: sum.Unsure,
		})
	}
	if sum.Removed {
		add(FileRemoved, Setting{})
		return values
	}
	for _, s := range sum.New {
		add(SettingSet, s)
	}
	for _, old := range sum.Old {
		if !slices.ContainsFunc(sum.New, func(s Setting) bool { return s.Name == old.Name }) {
			add(SettingRemoved, Setting{Name: old.Name})
		}
	}
	return values
}
