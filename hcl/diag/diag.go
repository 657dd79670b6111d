// Package diag creates diagnostics, also called findings, and writes them. It knows their
// codes, their form on a terminal and in JSON, and how to convert positions of the HCL
// library. It must not know what a playbook is.
//
// Begin reading at New, which creates a finding, and Write, which prints them. Codes lists
// every code with its meaning.
package diag

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
	"github.com/hashicorp/hcl/v2"

	"github.com/etcdplay/etcdplay/engine"
)

// Place is the block that a finding is in.
type Place struct {
	In   string // `task "systemd_unit" "stop"`; "" outside any block
	Task string // "task.stop"; "" outside any task
}

// New returns an error with its code and range. The detail, from format and args, says in
// full sentences what is wrong and what to write instead.
func New(code Code, summary string, at hcl.Range, p Place, format string, args ...any) engine.Diagnostic {
	d := Bare(code, summary, format, args...)
	d.Subject, d.In, d.Task = Range(at), p.In, p.Task
	return d
}

// Bare returns an error without a place in a file.
func Bare(code Code, summary, format string, args ...any) engine.Diagnostic {
	return engine.Diagnostic{
		Severity: engine.Error,
		Code:     string(code),
		Summary:  summary,
		Detail:   fmt.Sprintf(format, args...),
	}
}

// Warn returns the finding as a warning.
func Warn(d engine.Diagnostic) engine.Diagnostic {
	d.Severity = engine.Warning
	return d
}

// Range converts a range of the HCL library.
func Range(r hcl.Range) *engine.Range {
	return &engine.Range{
		File:  r.Filename,
		Start: engine.Pos{Line: r.Start.Line, Column: r.Start.Column, Byte: r.Start.Byte},
		End:   engine.Pos{Line: r.End.Line, Column: r.End.Column, Byte: r.End.Byte},
	}
}

// FromHCL converts findings of the HCL library, all with the same code.
func FromHCL(code Code, p Place, found hcl.Diagnostics) engine.Diagnostics {
	var ds engine.Diagnostics
	for _, f := range found {
		d := engine.Diagnostic{
			Severity: engine.Error,
			Code:     string(code),
			Summary:  f.Summary,
			Detail:   f.Detail,
			In:       p.In,
			Task:     p.Task,
		}
		if f.Severity == hcl.DiagWarning {
			d.Severity = engine.Warning
		}
		if f.Subject != nil {
			d.Subject = Range(*f.Subject)
		}
		ds = append(ds, d)
	}
	return ds
}

// Sort sorts findings by file, in the order in which the files first appear, and by
// position. Findings without a place come first. Equal findings of one line become one.
func Sort(ds engine.Diagnostics) engine.Diagnostics {
	files := map[string]int{}
	for _, d := range ds {
		if d.Subject != nil && files[d.Subject.File] == 0 {
			files[d.Subject.File] = len(files) + 1
		}
	}
	place := func(d engine.Diagnostic) (file, start int) {
		if d.Subject == nil {
			return 0, 0
		}
		return files[d.Subject.File], d.Subject.Start.Byte
	}
	slices.SortStableFunc(ds, func(a, b engine.Diagnostic) int {
		af, as := place(a)
		bf, bs := place(b)
		return cmp.Or(af-bf, as-bs)
	})
	return mergeRepeats(ds)
}

// mergeRepeats keeps the first of the sorted findings that say the same of one line, and notes at how many places.
func mergeRepeats(ds engine.Diagnostics) engine.Diagnostics {
	type fault struct {
		file, code, summary, detail string
		line                        int
	}
	places := map[fault]map[int]bool{}
	var kept []fault
	ds = slices.DeleteFunc(ds, func(d engine.Diagnostic) bool {
		at := cmp.Or(d.Subject, &engine.Range{})
		f := fault{at.File, d.Code, d.Summary, d.Detail, at.Start.Line}
		isRepeat := places[f] != nil
		if !isRepeat {
			places[f], kept = map[int]bool{}, append(kept, f)
		}
		places[f][at.Start.Byte] = true
		return isRepeat
	})
	for i, f := range kept {
		if n := len(places[f]); n > 1 {
			ds[i].Notes = append(slices.Clip(ds[i].Notes), fmt.Sprintf("This occurs %d times in the line.", n))
		}
	}
	return ds
}

// Closest returns the candidate that word most likely stands for; "" if none is similar.
func Closest(word string, candidates []string) string {
	best, distance := "", 0
	for _, c := range candidates {
		d := levenshtein.Distance(strings.ToLower(word), strings.ToLower(c), nil)
		if isTransposition(strings.ToLower(word), strings.ToLower(c)) {
			d = 1
		}
		if n := max(len(word), len(c)); d <= maxDistance(n) && d < n && c != word && (best == "" || d < distance) {
			best, distance = c, d
		}
	}
	return best
}

// isTransposition reports whether a and b differ only in two swapped neighbouring letters.
func isTransposition(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := 0; i+1 < len(a); i++ {
		if a[i] != b[i] {
			return a[i] == b[i+1] && a[i+1] == b[i] && a[i+2:] == b[i+2:]
		}
	}
	return false
}

// maxDistance returns how many letters can differ in a similar word of this length.
func maxDistance(length int) int {
	switch {
	case length <= 3:
		return 1
	case length <= 8:
		return 2
	}
	return 3
}

// DidYouMean returns ` Did you mean "x"?`, with a leading space; "" if no candidate is
// similar.
func DidYouMean(word string, candidates []string) string {
	if c := Closest(word, candidates); c != "" {
		return fmt.Sprintf(" Did you mean %q?", c)
	}
	return ""
}

// IsRepeatedInPlan reports whether a warning about a playbook's text is also among the notes of its plans, because
// whoever confirms or approves a plan has to know it.
func IsRepeatedInPlan(d engine.Diagnostic) bool {
	return d.Code == string(RunsLocally)
}
