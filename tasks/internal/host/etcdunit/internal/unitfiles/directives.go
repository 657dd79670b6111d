package unitfiles

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// Directive is a setting in a unit file or drop-in.
type Directive struct {
	unittext.Setting
	Path string
}

func (s Directive) String() string {
	return fmt.Sprintf("%s=%s in %s:%d", s.Name, s.Value, s.Path, s.Line)
}

// Last returns the setting of section [Service] that takes effect if only one of its name can;
// one without a name if there is none.
func (f Unit) Last(name string) (set Directive) {
	for _, s := range f.Settings {
		if s.Section == "Service" && s.Name == name {
			set = s
		}
	}
	return set
}

// listWords returns the words of directives that share one list, which an empty value resets.
func (f Unit) listWords(names ...string) (words []string) {
	for _, set := range f.Settings {
		switch {
		case set.Section != "Service" || !slices.Contains(names, set.Name):
		case set.Value == "":
			words = nil
		default:
			words = append(words, cmdline.SplitWords(set.Value)...)
		}
	}
	return words
}

// IsInRuntimeDirectory reports whether systemd removes a file when the unit stops.
func (f Unit) IsInRuntimeDirectory(file string) bool {
	if slices.Contains([]string{"yes", "true", "on", "1"}, f.Last("RuntimeDirectoryPreserve").Value) {
		return false
	}
	return slices.ContainsFunc(f.listWords("RuntimeDirectory"), func(dir string) bool {
		return strings.HasPrefix(file, path.Join("/run", dir)+"/")
	})
}

// HasDynamicUser reports whether systemd makes a user for each start, and gives it the data then.
func (f Unit) HasDynamicUser() bool {
	return slices.Contains([]string{"yes", "true", "on", "1"}, strings.ToLower(f.Last("DynamicUser").Value))
}

// CredentialOrigin returns the file of LoadCredential= that systemd copies to this one; "" if there is none.
// In ExecStart=, ${CREDENTIALS_DIRECTORY} is read as empty.
func (f Unit) CredentialOrigin(file string) (origin string) {
	dir, name := path.Split(file)
	if !strings.HasPrefix(dir, "/run/credentials/") && dir != "%d/" && dir != "/" {
		return ""
	}
	for _, set := range f.Settings {
		if set.Section != "Service" || set.Name != "LoadCredential" {
			continue
		}
		id, from, _ := strings.Cut(set.Value, ":")
		if rest, isInFolder := strings.CutPrefix(name, id+"_"); id == "" {
			origin = ""
		} else if id == name {
			origin = from
		} else if isInFolder && origin == "" {
			origin = path.Join(from, rest)
		}
	}
	return origin
}

// HostPath returns the host's path for an absolute path of the unit's process, which BindPaths= may change.
func (f Unit) HostPath(file string) string {
	outside, longest := file, ""
	for _, bind := range f.listWords("BindPaths", "BindReadOnlyPaths") {
		parts := strings.Split(strings.TrimPrefix(bind, "-"), ":")
		if len(parts) < 2 {
			continue
		}
		inside := path.Clean(parts[1])
		if rest, ok := strings.CutPrefix(file+"/", inside+"/"); ok && len(inside) >= len(longest) {
			outside, longest = path.Join(parts[0], rest), inside
		}
	}
	return outside
}

// IsInstalled reports whether the section [Install] of a unit lets another unit start it.
func IsInstalled(unit string) bool {
	settings, _ := unittext.Parse(unit) // systemd skips lines that cannot be parsed
	last := map[string]string{}
	for _, s := range settings {
		if s.Section == "Install" {
			last[s.Name] = s.Value
		}
	}
	return last["WantedBy"]+last["RequiredBy"]+last["UpheldBy"] != ""
}
