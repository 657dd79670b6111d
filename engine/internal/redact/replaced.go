package redact

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/secret"
)

// maskReplaced masks the text of a file in whose place a secret is written. That text is probably the former secret,
// which no scrubber knows. In after, the secrets are masked already.
func maskReplaced(before, after string) string {
	oldLines, newLines := strings.Split(before, "\n"), strings.Split(after, "\n")
	var starts []string // of the changed lines, up to their secret
	for _, line := range newLines {
		start, _, hasSecret := strings.Cut(line, secret.Masked)
		if hasSecret && !slices.Contains(oldLines, line) {
			starts = append(starts, start)
		}
	}
	if len(starts) == 0 {
		return before
	}
	// What looks like a secret is masked whenever a diff is shown. Masking it here would invalidate saved plans.
	visible := strings.Split(secret.MaskFile(before), "\n")
	for i, line := range oldLines {
		isShown := line != "" && slices.Contains(visible, line) && !slices.Contains(newLines, line)
		at := slices.IndexFunc(starts, func(start string) bool { return strings.HasPrefix(line, start) })
		isPEMBoundary := strings.Contains(line, "-----") // by which a private key is recognized
		if isShown && at >= 0 && !isPEMBoundary {
			oldLines[i] = starts[at] + "(sensitive, old)"
		}
	}
	return strings.Join(oldLines, "\n")
}
