// Package redact removes secrets from texts and values. It knows the forms that a secret may take, and where a plan
// has some. It must not know where a text goes.
//
// ordinary.go has the rules for a secret that is also an ordinary word, such as the password "etcd".
package redact

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// minSecret is the shortest sensitive string that is removed, in bytes: shorter ones occur
// in ordinary text.
const minSecret = 4

// Scrubber removes sensitive strings from text, in addition to the marks on values. It finds
// each secret plain, in base64 (both alphabets, with and without padding), URL-encoded,
// shell-quoted and escaped for JSON, and its SHA-256. It also removes what looks like a secret: see
// package secret. The zero Scrubber knows no secret. It may be used from
// several goroutines.
type Scrubber struct {
	mu        sync.RWMutex
	known     map[string]string // each form, with the secret that can be read in it; "" for an encoded form
	names     map[string]bool   // see AddNames
	echoed    map[string]bool   // see noteEchoes
	replacers replacers
}

// Add adds a secret to remove. It ignores secrets of fewer than four bytes. If a secret has
// several lines, each line is removed by itself too.
func (s *Scrubber) Add(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := len(s.known)
	for _, line := range append(strings.Split(text, "\n"), text) {
		if line = strings.TrimRight(line, "\r"); len(line) >= minSecret {
			forTask := input.Restore(line)
			inResult := cty.NormalizeString(forTask)
			for _, spelling := range slices.Compact([]string{line, forTask, inResult}) { // usually all are the same
				s.add(spelling)
			}
		}
	}
	if len(s.known) != before {
		s.rebuild()
	}
}

// rebuild makes the replacers from the secrets and the public names. The caller holds the lock.
func (s *Scrubber) rebuild() {
	// A replacer takes the first match, so longer forms come first.
	forms := slices.SortedFunc(maps.Keys(s.known), func(a, b string) int {
		return cmp.Or(len(b)-len(a), strings.Compare(a, b))
	})
	var all, strong, simple, ordinary []string
	for _, f := range forms {
		all = append(all, f, secret.Masked)
		pair := []string{f, secret.Masked + f[len(strings.TrimRight(f, "\n")):]}
		switch s.classify(s.known[f]) {
		case strongSecret:
			strong = append(strong, pair...)
		case simpleSecret:
			simple = append(simple, pair...)
			ordinary = append(ordinary, pair...)
		case publicSecret:
			ordinary = append(ordinary, pair...)
		}
	}
	s.replacers = replacers{all: newReplacer(all), strong: newReplacer(strong), simple: newReplacer(simple), ordinary: newReplacer(ordinary)}
}

// replacers mask the secrets of each class. Except for all, they leave the line break at the end of a secret.
type replacers struct{ all, strong, simple, ordinary replacer }

// replacer masks some secrets. The zero replacer masks none.
type replacer struct{ pairs *strings.Replacer }

func newReplacer(pairs []string) replacer {
	if len(pairs) == 0 {
		return replacer{}
	}
	return replacer{strings.NewReplacer(pairs...)}
}

func (r replacer) mask(text string) string {
	if r.pairs == nil {
		return text
	}
	return r.pairs.Replace(text)
}

// current returns the replacers of s, which may be nil.
func (s *Scrubber) current() replacers {
	if s == nil {
		return replacers{}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.replacers
}

func (s *Scrubber) add(text string) {
	if s.known == nil {
		s.known = map[string]string{}
	}
	inJSON, _ := json.Marshal(text) // a string always has a JSON form
	forms := []string{
		text,
		base64.StdEncoding.EncodeToString([]byte(text)),
		base64.RawStdEncoding.EncodeToString([]byte(text)),
		base64.URLEncoding.EncodeToString([]byte(text)),
		base64.RawURLEncoding.EncodeToString([]byte(text)),
		url.QueryEscape(text),
		url.PathEscape(text),
		strings.ReplaceAll(text, "'", `'\''`),
		string(inJSON[1 : len(inJSON)-1]),
		plainJSON(text),
		conn.HashText(text),
		conn.HashText(text + "\n"), // of a file that has it
	}
	plain := strings.TrimSpace(text)
	for _, f := range forms {
		if strings.HasPrefix(strings.TrimSpace(f), plain) {
			s.known[f] = plain
		} else {
			s.known[f] = ""
		}
	}
}

// plainJSON returns text in JSON without the escapes that only HTML needs.
func plainJSON(text string) string {
	quoted, _ := prose.JSON(text) // a string can always be encoded
	return string(quoted[1 : len(quoted)-1])
}

// AddValue adds every string in v that is marked or inside a marked value.
func (s *Scrubber) AddValue(v cty.Value) {
	if v == cty.NilVal {
		return
	}
	s.addMarked(v, false)
}

// AddResults is AddValue for the results of a task, whose type may be nil. Of a map that only the task's arguments
// have made sensitive, it adds what looks like a secret: see engine.Spec.SensitiveOf.
func (s *Scrubber) AddResults(t *engine.Type, results cty.Value) {
	isObject := results != cty.NilVal && results.Type().IsObjectType() && results.IsKnown() && !results.IsNull()
	if t == nil || !isObject || results.IsMarked() {
		s.AddValue(results)
		return
	}
	s.noteEchoes(t, results)
	for name, v := range results.AsValueMap() {
		isOrdinaryMap := func(r engine.Result) bool { return r.Name == name && r.Type.IsMapType() && !r.Sensitive }
		if v.IsMarked() && slices.ContainsFunc(t.Results, isOrdinaryMap) {
			s.addAll(engine.SecretsIn(v))
		} else {
			s.AddValue(v)
		}
	}
}

// AddInput adds the value of a variable if it is sensitive. Of one that only contains a secret, it adds that.
func (s *Scrubber) AddInput(in engine.Input) {
	if in.Sensitive && !in.Undeclared && in.Value != cty.NilVal {
		in.Value = in.Value.Mark(engine.Sensitive)
	}
	s.AddValue(in.Value)
	s.addShort(in.Value)
	if in.Undeclared {
		s.addAll(engine.SecretsIn(in.Value))
	}
}

// AddPlan adds every secret of a plan, since a summary or a diff may quote one.
func (s *Scrubber) AddPlan(p *planner.Plan) {
	AddProgram(s, p.Program)
	for _, e := range planner.ListEvaluated(p) {
		s.AddValue(e.Args)
		s.AddResults(e.Definition, e.Results)
		s.addAll(e.Secrets)
	}
	for _, out := range p.Outputs {
		s.AddValue(out.Value)
		if out.Sensitive && out.Value != cty.NilVal {
			s.AddValue(out.Value.Mark(engine.Sensitive))
		}
	}
}

func (s *Scrubber) addAll(secrets []string) {
	for _, text := range secrets {
		s.Add(text)
	}
}

func (s *Scrubber) addMarked(v cty.Value, within bool) {
	within = within || v.IsMarked()
	v, _ = v.Unmark()
	if v.IsNull() || !v.IsKnown() {
		return
	}
	switch {
	case v.Type() == cty.String:
		if within {
			s.Add(v.AsString())
		}
	case v.CanIterateElements():
		for _, e := range v.Elements() {
			s.addMarked(e, within)
		}
	}
}

// markStrings marks the strings that mask changes, and those that look like a secret.
func markStrings(v cty.Value, mask func(cty.Path, string) string) cty.Value {
	if v == cty.NilVal {
		return v
	}
	plain, marks := v.UnmarkDeepWithPaths()
	_ = cty.Walk(plain, func(p cty.Path, e cty.Value) (bool, error) { // its function returns no error
		if e.Type() != cty.String || !e.IsKnown() || e.IsNull() {
			return true, nil
		}
		text := e.AsString()
		containsSecret := mask(p, text) != text || secret.InFile(text)
		if containsSecret || (text != "" && engine.NamesSecret(plain, p)) {
			marks = append(marks, cty.PathValueMarks{Path: p.Copy(), Marks: cty.NewValueMarks(engine.Sensitive)})
		}
		return true, nil
	})
	return plain.MarkWithPaths(marks)
}

// String returns text without the secrets that were added, and without what looks like one. After AddNames, it is for
// etcdplay's own text, and leaves the names and words in which a secret only happens to occur.
func (s *Scrubber) String(text string) string { return secret.Mask(Own(s, text)) }

// Known returns text without the secrets that were added, wherever they occur.
func (s *Scrubber) Known(text string) string { return s.current().all.mask(text) }
