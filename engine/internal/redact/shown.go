package redact

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// MaskPlan calls AddPlan, and then masks the secrets that String would leave in those texts of p that are from outside,
// such as diffs. It leaves the arguments and results, with which a run is compared.
func (s *Scrubber) MaskPlan(p *planner.Plan) {
	s.AddPlan(p)
	for i := range p.Entries {
		MaskEntry(s, p.Entries[i].Definition, &p.Entries[i])
	}
	p.Outputs = MaskOutputs(s, p.Outputs)
	p.Failed = s.maskFindings(p.Failed)
	for i, d := range p.Notes {
		if d.Code == outcome.CodeTask { // a failure that does not stop the plan
			p.Notes[i] = s.maskFindings(engine.Diagnostics{d})[0]
		}
	}
}

// MaskEntry is MaskPlan for one entry, whose type may be nil. It does not write to what the entry points to.
func MaskEntry(s *Scrubber, t *engine.Type, e *planner.Entry) {
	mask := func(d engine.Diff) engine.Diff {
		d = s.maskDiff(d)
		if e.Args != cty.NilVal && e.Args.ContainsMarked() {
			before, after := s.Known(d.Before), s.Known(d.After)
			if masked := maskReplaced(before, after); masked != before {
				d.Before, d.After = masked, after
			}
		}
		return d
	}
	if e.Diff != nil {
		e.Diff = new(mask(*e.Diff))
	}
	e.Diffs = changeEach(e.Diffs, mask)
	e.Details = changeEach(e.Details, func(d engine.Detail) engine.Detail {
		if isOpaque(t) || holdsOutsideText(d.Name) {
			d.Value = s.outside(d.Value)
		}
		return d
	})
	if e.Outline != nil {
		e.Outline = new(*e.Outline)
		e.Outline.Changes = changeEach(e.Outline.Changes, func(change planner.Entry) planner.Entry {
			MaskEntry(s, change.Definition, &change)
			return change
		})
	}
	e.Doubt = s.maskQuotation(e.Doubt)
	if isOpaque(t) {
		e.Summary = Derived(s, e.Summary)
		e.Action.Do = Derived(s, e.Action.Do)
	}
}

// changeEach is lists.Map, but an empty list stays as it is.
func changeEach[T any](list []T, change func(T) T) []T {
	if len(list) == 0 {
		return list
	}
	return lists.Map(list, change)
}

func (s *Scrubber) maskDiff(d engine.Diff) engine.Diff {
	d.Before = s.outside(d.Before)
	d.After = s.outside(d.After)
	return d
}

// MaskOutputs returns the outputs as they may be shown; see Derived.
func MaskOutputs(s *Scrubber, outputs []planner.PlannedOutput) []planner.PlannedOutput {
	return changeEach(outputs, func(o planner.PlannedOutput) planner.PlannedOutput {
		o.Value = s.maskDerived(o.Value)
		return o
	})
}

func (s *Scrubber) maskDerived(v cty.Value) cty.Value {
	return changeTexts(v, func(text string) string { return Derived(s, text) })
}

// Readable returns a value that leaves the language, without the placeholders of input.Protect.
func Readable(v cty.Value) cty.Value { return changeTexts(v, input.Restore) }

func changeTexts(v cty.Value, change func(string) string) cty.Value {
	if v == cty.NilVal {
		return v
	}
	plain, marks := v.UnmarkDeepWithPaths()
	plain, _ = cty.Transform(plain, func(_ cty.Path, e cty.Value) (cty.Value, error) { // its function returns no error
		if !isText(e) {
			return e, nil
		}
		return cty.StringVal(change(e.AsString())), nil
	})
	return plain.MarkWithPaths(marks)
}

func (s *Scrubber) maskFindings(ds engine.Diagnostics) engine.Diagnostics {
	return changeEach(ds, func(d engine.Diagnostic) engine.Diagnostic {
		d.Detail = s.maskQuotation(d.Detail)
		if d.Code == outcome.CodeCondition {
			d.Detail = Derived(s, d.Detail)
		}
		d.Notes = changeEach(d.Notes, s.maskQuotation)
		d.Values = slices.Clone(d.Values)
		for i := range d.Values {
			d.Values[i].Value = s.maskDerived(d.Values[i].Value)
		}
		return d
	})
}

var (
	// quotation matches the beginning of what a message quotes: the words of a program after its exit code, a response
	// after its status, or the lines of a log.
	quotation = lazyregexp.New(`(?:code|status|answered with) \d+[^:\n]*: |\b(?:says|said|log|journal|sign_command|sudo): |:\n| UTC\] |^std(?:out|err) \| `)
	command   = lazyregexp.New("`etcdplay [^`\n]*`")
)

// maskQuotation masks the part of a message that is from outside. Advice may follow that part.
func (s *Scrubber) maskQuotation(message string) string {
	found := quotation.FindAllStringSubmatchIndex(message, 1)
	if found == nil {
		return message
	}
	begin := found[0][1]
	return message[:begin] + maskExcept(command, message[begin:], s.outside)
}

// Output masks all secrets in the output of a command.
func Output(s *Scrubber, text string) string { return secret.MaskFile(s.Known(s.outside(text))) }

// Message is String for a single message, which may end with a quotation of a log, a response or a command's output.
func (s *Scrubber) Message(text string) string { return s.String(s.maskQuotation(text)) }

// Error masks the ordinary secrets in what the error of a task quotes. err may be nil.
func Error(s *Scrubber, t *engine.Type, err error) error {
	if err == nil {
		return nil
	}
	if ds, ok := err.(engine.Diagnostics); ok {
		return s.maskFindings(ds)
	}
	text := s.maskQuotation(err.Error())
	if isOpaque(t) {
		text = maskExcept(command, text, func(part string) string { return Derived(s, part) })
	}
	if text == err.Error() {
		return err
	}
	return &maskedError{text: text, cause: err}
}

type maskedError struct {
	text  string
	cause error
}

func (e *maskedError) Error() string { return e.text }

func (e *maskedError) Unwrap() error { return e.cause }
