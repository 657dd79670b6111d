package redact

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

func TestDiffHidesTheFormerSecret(t *testing.T) {
	value := cty.StringVal("Zq9-x7-new").Mark(engine.Sensitive)
	for name, c := range map[string]struct{ before, after, want string }{
		"whole file":      {"Zq9-old\n", "Zq9-x7-new\n", "(sensitive, old)"},
		"one setting":     {"size=1\npin=Zq9-old\n", "size=2\npin=Zq9-x7-new\n", "size=1\npin=(sensitive, old)"},
		"same secret":     {"size=1\nZq9-x7-new\n", "size=2\nZq9-x7-new\n", "size=1"},
		"named as secret": {"password=Zq9-old\n", "password=Zq9-x7-new\n", "password=(sensitive)"},
		"private key":     {"-----BEGIN PRIVATE KEY-----\nZq9old\n-----END PRIVATE KEY-----\n", "Zq9-x7-new\n", ""},
	} {
		var s Scrubber
		s.AddValue(value)
		e := planner.Entry{
			Args: cty.ObjectVal(map[string]cty.Value{"content": value}),
			Diff: &engine.Diff{Before: c.before, After: c.after, Exists: true},
		}
		MaskEntry(&s, nil, &e)
		shown, _ := e.Diff.Changes()
		if !strings.Contains(shown.Before, c.want) || strings.Contains(shown.Before, "Zq9") {
			t.Errorf("%s: got %q, want %q and no secret", name, shown.Before, c.want)
		}
	}
}
