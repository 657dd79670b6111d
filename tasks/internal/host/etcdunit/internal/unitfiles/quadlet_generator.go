package unitfiles

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

//go:embed quadlet_generator.sh
var quadletScript string

// Generation is the result of one run of Quadlet's generator.
type Generation struct {
	Unit      string // its text; "" if none is generated
	Complaint string // why none is generated
}

// Generator runs Quadlet's generator for one .container file.
type Generator struct {
	containerFile string
	generations   map[string]Generation // by the generator's input, since each costs a round trip
}

// NewGenerator returns the Generator for a .container file of one host.
func NewGenerator(containerFile string) *Generator {
	return &Generator{containerFile: containerFile, generations: map[string]Generation{}}
}

// generatorPrefix begins each message of the generator.
var generatorPrefix = lazyregexp.New(`^quadlet-generator\[\d+\]: `)

// Generate returns what the host's generator makes of these files, together with the host's other files for
// Quadlet. It changes nothing outside a temporary directory.
func (q *Generator) Generate(ctx context.Context, r conn.Reader, unit string, files []source.File) (Generation, error) {
	var input strings.Builder
	for _, f := range files {
		input.WriteString("F " + f.Path + "\n")
		for line := range strings.Lines(f.Text) {
			input.WriteString("L " + strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	if g, known := q.generations[input.String()]; known {
		return g, nil
	}
	argv := append([]string{"sh", "-c", quadletScript, "sh", unit}, q.listDirs()...)
	// The input has the files as a plan leaves them.
	result, err := r.Query(ctx, conn.Command{Argv: argv, Stdin: []byte(input.String()), Unaffected: true})
	if err != nil {
		return Generation{}, fmt.Errorf("running Quadlet's generator: %w", err)
	}
	g := Generation{Unit: string(result.Stdout)}
	if result.ExitCode != 0 || result.Truncated {
		g = Generation{Complaint: q.findComplaint(result.Stderr)}
	}
	q.generations[input.String()] = g
	return g, nil
}

// listDirs returns Quadlet's directories. Behind a symbolic link, the .container file is outside the usual ones.
func (q *Generator) listDirs() []string {
	hasFile := func(dir string) bool { return strings.HasPrefix(q.containerFile, dir+"/") }
	if slices.ContainsFunc(quadletDirs, hasFile) {
		return quadletDirs
	}
	return append([]string{path.Dir(q.containerFile)}, quadletDirs...)
}

// findComplaint returns the generator's message about the .container file, or else its last one.
func (q *Generator) findComplaint(said []byte) string {
	complaint := prose.LastLine(said)
	for line := range strings.Lines(string(said)) {
		if strings.Contains(line, path.Base(q.containerFile)) {
			complaint = strings.TrimSpace(line)
		}
	}
	return cmp.Or(generatorPrefix.ReplaceAllString(complaint, ""), "its generator gives no reason")
}
