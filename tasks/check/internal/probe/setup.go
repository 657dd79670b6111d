// Package probe reads what may explain why etcd does not serve on a host, without a list of causes: how the
// host differs from others, what has changed, what etcd says, and whether a process gets anywhere under its
// unit. It knows units, mounts and the journal. It must not know members, findings or remedies.
//
// What cannot be read is left out, and proves nothing. Begin reading with ReadSetup and Compare.
package probe

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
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
	if log, _ := h.Start.LogOutside(h.DataDir); log.Value != "" {
		return log.Value
	}
	return path.Join(h.DataDir, "member/wal")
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
	if _, isPod := h.Start.Pod(); isPod {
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

// Setup is what etcd starts with on a host, by names such as "TimeoutStartSec", "--name" and "$HTTP_PROXY".
type Setup map[string]Item

// Item is one part of a Setup.
type Item struct {
	Value string // to be compared, and never shown
	Text  string // with its place, and without secrets
	File  string // "" if it is not known
}

const mountItem = "mount"

// unlike are the settings that differ between good members, or that are compared in their parts.
var unlike = []string{
	"Description", "Documentation", "Environment", "ExecStart", "--initial-cluster", "--initial-cluster-state", "--initial-cluster-token",
}

// ReadSetup reads the unit, the environment, the settings, the program and the mount of the log.
func (h Host) ReadSetup(ctx context.Context) Setup {
	s, directives := Setup{}, h.readDirectives(ctx)
	for _, d := range directives {
		text := d.Name + "=" + d.Value
		if strings.HasPrefix(d.Name, "Exec") || strings.Contains(d.Name, "Credential") { // which may have any secret
			text = d.Name
		}
		s[d.Name] = Item{s[d.Name].Value + " " + d.Value, fmt.Sprintf("%s in %s:%d", text, d.file, d.Line), d.file}
	}
	for _, file := range h.Unit.DropInPaths {
		s["file "+file] = Item{Text: "the file " + file} // only its absence is a difference; its lines are compared
	}
	for name, value := range h.Start.Env {
		item := Item{Value: value, Text: "the variable " + name}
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
		s["--"+flag] = Item{value, set.String(), file}
	}
	if version, _, _ := h.Start.Version(ctx, h.Reader, nil); version != "" {
		s["binary that reports its version"] = Item{Value: h.Start.Program() + version, Text: "etcd " + version + " in " + h.Start.Program()}
	}
	for _, line := range h.query(ctx, nearest+`findmnt -rno TARGET,FSTYPE -T "$d" | tail -n 1`, h.LogDir()) {
		target, kind, _ := strings.Cut(line, " ")
		s[mountItem] = Item{Value: line, Text: fmt.Sprintf("its WAL on the mount %s (%s)", target, kind)}
	}
	maps.DeleteFunc(s, func(name string, _ Item) bool { return slices.Contains(unlike, name) })
	for name, item := range s {
		s[name] = Item{hideNames(item.Value, h.Names), secret.Mask(item.Text), item.File}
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

// Compare returns what a host has and none of the others, and what all of these have and it lacks. So what works
// on one host is no suspect on another.
func (s Setup) Compare(others []Setup) (has, lacks []string) {
	if len(others) == 0 || s == nil {
		return nil, nil
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !slices.ContainsFunc(others, func(o Setup) bool { return o[name].Value == s[name].Value }) {
			has = append(has, s[name].Text)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(others[0])) {
		if s[name].Text == "" && !slices.ContainsFunc(others, func(o Setup) bool { return o[name].Text == "" }) {
			lacks = append(lacks, name)
		}
	}
	return has, lacks
}

// HasOtherPlace reports whether there are others, and something that says where the data is differs from each of them.
func (s Setup) HasOtherPlace(others []Setup) bool {
	return s != nil && len(others) > 0 && slices.ContainsFunc([]string{mountItem, "--data-dir", "--wal-dir", "--name", "WorkingDirectory"}, func(name string) bool {
		return !slices.ContainsFunc(others, func(o Setup) bool { return o[name].Value == s[name].Value })
	})
}

// ListFrom returns what a file of the unit sets.
func (s Setup) ListFrom(file string) []string {
	return lists.Filter(slices.Sorted(maps.Keys(s)), func(name string) bool { return s[name].File == file })
}
