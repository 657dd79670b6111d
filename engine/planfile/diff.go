package planfile

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// shorten leaves only the lines that change, unless that was done before. run is the ID of the run.
func (d *Diff) shorten(run string) {
	if d.Rest != "" {
		return
	}
	shown, rest := engine.Diff{Before: d.Before, After: d.After, Exists: d.Exists, Removed: d.Removed}.Changes()
	d.Before, d.After, d.Rest = shown.Before, shown.After, "none"
	if len(rest) > 0 {
		d.Rest = secret.Salted(run, withoutSecrets(rest))
	}
}

// shortenDiffs shortens the diffs of all steps. A stored plan may have whole files.
func (p *Plan) shortenDiffs() {
	for i := range p.Steps {
		for j := range p.Steps[i].Diffs {
			p.Steps[i].Diffs[j].shorten(p.Run.ID)
		}
	}
}

// variable matches a line that sets a variable of the environment.
var variable = lazyregexp.New(`^\s*(?:export +|Environment=)?["']?([A-Z][A-Z0-9_]*)=`)

// withoutSecrets returns the lines of a file without all that may be a secret. Whoever knows the rest of a
// file could test guesses against any checksum of it, however it is salted.
func withoutSecrets(lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		line = strings.TrimSpace(line)
		switch m := variable.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "#"), !strings.ContainsAny(line, "=: ["):
			line = "" // a comment, or a word by itself
		case m != nil && !strings.Contains(line, "ETCD_") && !strings.Contains(line, "--"):
			line = m[1] // it is not for etcd
		}
		b.WriteString(line + "\n")
	}
	return secret.MaskFile(b.String())
}
