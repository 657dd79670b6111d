package redact

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// holdsOutsideText reports whether an argument, a result or a field of this name has the text of a file, a key,
// a log, a request or a command.
func holdsOutsideText(name string) bool {
	return slices.Contains([]string{"body", "content", "env", "errors", "headers", "lines", "msg", "stderr", "stdin", "stdout", "value"}, strings.ToLower(name))
}

// topName returns the name of the argument or result in which path lies.
func topName(path cty.Path) string {
	if len(path) == 0 {
		return ""
	}
	step, _ := path[0].(cty.GetAttrStep) // an element of a list has no name
	return step.Name
}

func isOpaque(t *engine.Type) bool { return t != nil && t.Opaque }

func isOutsideResult(t *engine.Type, path cty.Path) bool {
	name := topName(path)
	return holdsOutsideText(name) || (isOpaque(t) && name != "status")
}

// MarkResults marks every result of a task that contains a secret, so that journals and saved plans leave it out even if
// the mark was lost on the way. The type may be nil. An ordinary secret counts only in results from outside.
func MarkResults(s *Scrubber, t *engine.Type, results cty.Value) cty.Value {
	if t != nil && t.Role == engine.Calls {
		return MarkOutput(s, results)
	}
	return markStrings(results, func(path cty.Path, text string) string {
		if isOutsideResult(t, path) {
			return s.Known(text)
		}
		return Own(s, text)
	})
}

// MarkArguments is MarkResults for arguments.
func MarkArguments(s *Scrubber, t *engine.Type, args cty.Value) cty.Value {
	return markStrings(args, func(path cty.Path, text string) string {
		switch {
		case holdsOutsideText(topName(path)):
			return s.Known(text)
		case isOpaque(t):
			return Own(s, Derived(s, text))
		}
		return Own(s, text)
	})
}

// MarkOutput is MarkResults for the outputs of a playbook.
func MarkOutput(s *Scrubber, v cty.Value) cty.Value {
	return markStrings(v, func(_ cty.Path, text string) string { return Own(s, Derived(s, text)) })
}

// keyOrString matches a string of compact JSON, with its colon if it is a key.
var keyOrString = lazyregexp.New(`"(?:[^"\\]|\\.)*":?`)

// State masks what a task has observed before its change. It leaves numbers and the names of fields, so that a resume
// can read the state. A string of several lines is taken for a file or a log.
func State(s *Scrubber, t *engine.Type, state json.RawMessage) json.RawMessage {
	field := ""
	masked := keyOrString.ReplaceAllStringFunc(string(state), func(token string) string {
		quoted, isKey := strings.CutSuffix(token, ":")
		var text string
		_ = json.Unmarshal([]byte(quoted), &text) // the state is valid JSON
		switch {
		case isKey:
			field = text
			text = s.current().strong.mask(text)
		case isOpaque(t) || holdsOutsideText(field) || strings.Contains(text, "\n"):
			text = Own(s, s.outside(text))
		default:
			text = Own(s, text)
		}
		again, _ := prose.JSON(text) // a string can always be encoded
		return string(again) + token[len(quoted):]
	})
	return json.RawMessage(JSON(masked, secret.Mask))
}

// Decisions masks decisions like the state of a task. A value may quote the cluster, such as the name of a key.
func Decisions(s *Scrubber, decided engine.Decided) engine.Decided {
	masked := maps.Clone(decided)
	for key, value := range decided {
		masked[key] = State(s, nil, value)
	}
	return masked
}

// RestoreState repairs a recorded state in which an ordinary secret is masked. State does that in the text of a
// file, which Settle may have to compare. The state stays as it is unless exactly one ordinary secret is known.
func RestoreState(s *Scrubber, state json.RawMessage) json.RawMessage {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var candidates []string
	for form, plain := range s.known {
		if form == plain && len(plain) >= minSecret && s.classify(plain) != strongSecret {
			candidates = append(candidates, plain)
		}
	}
	if len(candidates) != 1 {
		return state
	}
	return json.RawMessage(strings.ReplaceAll(string(state), secret.Masked, plainJSON(candidates[0])))
}
