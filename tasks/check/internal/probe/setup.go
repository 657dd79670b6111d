// Package probe reads what may explain why etcd does not serve on a host, without a list of causes: how the
// host differs from others, what has changed, what etcd says, and whether a process gets anywhere under its
// unit. It knows units, mounts and the journal. It must not know members, findings or remedies.
//
// What cannot be read is left out, and proves nothing. Begin reading with ReadSetup.
package probe

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// Host is one whose unit starts something.
type Host struct {
	Reader  conn.Reader
	Unit    conn.Unit
	Start   etcdunit.Start
	DataDir string
	Names   []string // its names and addresses, which are no difference to other hosts
}

// LogDir returns where etcd looks for its log.
func (h Host) LogDir() string {
	return inspect.FindDirs(h.Start, h.DataDir).WAL
}

// query returns the lines that a script prints. In a sandbox, paths begin with $SANDBOX_ROOT.
func (h Host) query(ctx context.Context, script string, args ...string) []string {
	said, _ := h.Reader.Query(ctx, conn.Command{Argv: append([]string{"sh", "-c", script, "sh"}, args...)}) // it then has printed nothing
	return strings.FieldsFunc(string(said.Stdout), func(r rune) bool { return r == '\n' })
}

// directive is a line of the unit.
type directive struct {
	unittext.Setting
	file string
}

// readDirectives returns them in the order in which they take effect.
func (h Host) readDirectives(ctx context.Context) (all []directive) {
	if !etcdunit.TraitsOf(h.Unit.Name).IsUnit {
		return nil
	}
	for _, file := range append([]string{h.Unit.FragmentPath}, h.Unit.DropInPaths...) {
		text, _ := h.Reader.ReadFile(ctx, file)     // it may have been removed since
		settings, _ := unittext.Parse(string(text)) // systemd skips lines that cannot be parsed
		for _, s := range settings {
			all = append(all, directive{s, file})
		}
	}
	return all
}

// unlike are the settings that differ between good members, or that are compared in their parts.
var unlike = []string{
	"Description", "Documentation", "Environment", "ExecStart", "--initial-cluster", "--initial-cluster-state", "--initial-cluster-token",
}

// ReadSetup reads the unit, the environment, the settings, the program and the mount of the log.
func (h Host) ReadSetup(ctx context.Context) facts.Setup {
	s, directives := facts.Setup{}, h.readDirectives(ctx)
	for _, d := range directives {
		text := d.Name + "=" + d.Value
		if strings.HasPrefix(d.Name, "Exec") || strings.Contains(d.Name, "Credential") { // which may have any secret
			text = d.Name
		}
		s[d.Name] = facts.Item{Value: s[d.Name].Value + " " + d.Value, Text: fmt.Sprintf("%s in %s:%d", text, d.file, d.Line), File: d.file}
	}
	for _, file := range h.Unit.DropInPaths {
		s["file "+file] = facts.Item{Text: "the file " + file} // only its absence is a difference; its lines are compared
	}
	for name, value := range h.Start.Env {
		item := facts.Item{Value: value, Text: "the variable " + name}
		for _, d := range directives {
			if d.Name == "Environment" && strings.Contains(d.Value, name+"=") {
				item.Text, item.File = fmt.Sprintf("the variable %s in %s:%d", name, d.file, d.Line), d.file
			}
		}
		if !strings.HasPrefix(name, "ETCD_") {
			s["$"+name] = item
		}
	}
	for _, flag := range h.Start.Flags() {
		set, _ := h.Start.Setting(flag)
		value := set.Value
		if !etcdflags.IsKnown(flag) || secret.IsName(flag) { // any variable that begins with ETCD_ is among them
			set.Value = secret.Masked
		}
		file, _, _ := strings.Cut(set.At, ":")
		s["--"+flag] = facts.Item{Value: value, Text: set.String(), Shown: set.Value, File: file}
	}
	if version, _, _ := h.Start.Version(ctx, h.Reader, nil); version != "" {
		s["binary that reports its version"] = facts.Item{Value: h.Start.Program() + " v" + version, Text: "etcd " + version + " in " + h.Start.Program()}
	}
	for _, line := range h.query(ctx, nearest+`findmnt -rno TARGET,FSTYPE -T "$d" | tail -n 1`, h.LogDir()) {
		target, kind, _ := strings.Cut(line, " ")
		s[facts.MountItem] = facts.Item{Value: line, Text: fmt.Sprintf("its WAL on the mount %s (%s)", target, kind)}
	}
	maps.DeleteFunc(s, func(name string, _ facts.Item) bool { return slices.Contains(unlike, name) })
	for name, item := range s {
		s[name] = facts.Item{Value: hideNames(item.Value, h.Names), Literal: item.Value, Text: secret.Mask(item.Text), Shown: secret.Mask(item.Shown), File: item.File}
	}
	return s
}

// hideNames puts one word in the place of each name.
func hideNames(value string, names []string) string {
	for _, name := range slices.SortedFunc(slices.Values(names), func(a, b string) int { return len(b) - len(a) }) {
		if name != "" {
			value = regexp.MustCompile(`\b`+regexp.QuoteMeta(name)+`\b`).ReplaceAllString(value, "HOST")
		}
	}
	return value
}
