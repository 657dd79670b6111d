package unitfiles

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
)

// GeneratorDir has the units that systemd's generators write at each boot and reload. Two more directories have
// the same name with a suffix.
const GeneratorDir = "/run/systemd/generator"

// IsGenerated reports whether a generator of systemd has written a unit file.
func IsGenerated(unitFile string) bool { return strings.HasPrefix(unitFile, GeneratorDir) }

// findSourcePath returns SourcePath= in the text of a unit; "" if it has none.
func findSourcePath(unit string) (source string) {
	settings, _ := unittext.Parse(unit) // systemd skips lines that cannot be parsed
	for _, s := range settings {
		if s.Section == "Unit" && s.Name == "SourcePath" {
			source = s.Value
		}
	}
	return source
}
