package unitfile

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// dirs are the directories with units, in the order of precedence.
var dirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system"}

// Tree is the file system of the host whose units are read. Paths are absolute.
type Tree interface {
	// ReadFile follows symbolic links.
	ReadFile(path string) ([]byte, error)
	// ReadDir returns the names of the entries of a directory.
	ReadDir(path string) ([]string, error)
	// Readlink returns the target of a symbolic link; an error if path is not one.
	Readlink(path string) (string, error)
}

var serviceName = lazyregexp.New(`^[A-Za-z0-9:_.\\-]+(@[A-Za-z0-9:_.\\-]*)?\.service$`)

// Masked is returned by Find for a unit whose file is a link to /dev/null, or empty.
type Masked struct{ Path string }

func (m *Masked) Error() string { return "unit is masked by " + m.Path }

// CheckName returns an error if name cannot be the name of a service.
func CheckName(name string) error {
	if !serviceName.MatchString(name) || len(name) > 255 {
		return fmt.Errorf("%q is not the name of a service", name)
	}
	return nil
}

// Find returns the files of the service called name: its unit file, then its drop-ins in
// the order of their effect. The error wraps fs.ErrNotExist if there is no unit file, and is
// a *Masked if the unit is masked.
func Find(tree Tree, name string) ([]File, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	fragment, err := findFragment(tree, name)
	if err != nil {
		return nil, err
	}
	dropins, err := findDropIns(tree, name)
	if err != nil {
		return nil, err
	}
	return append([]File{fragment}, dropins...), nil
}

func findFragment(tree Tree, name string) (File, error) {
	for _, candidate := range []string{name, templateName(name)} {
		for _, dir := range dirs {
			p := path.Join(dir, candidate)
			if target, err := tree.Readlink(p); err == nil && target == "/dev/null" {
				return File{}, &Masked{Path: p}
			}
			content, err := tree.ReadFile(p)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return File{}, err
			}
			if len(content) == 0 {
				return File{}, &Masked{Path: p}
			}
			return File{Path: p, Content: string(content)}, nil
		}
	}
	return File{}, fmt.Errorf("unit %s: %w", name, fs.ErrNotExist)
}

// templateName returns the name of the template of which name is an instance, or else name.
func templateName(name string) string {
	prefix, _, ok := strings.Cut(name, "@")
	if !ok {
		return name
	}
	return prefix + "@.service"
}

// findDropIns returns the drop-ins of name.d and of the directories for groups of units. Of
// several files with the same name, only the one with the highest precedence has an effect.
// Drop-ins are applied in the order of their names.
func findDropIns(tree Tree, name string) ([]File, error) {
	chosen := map[string]string{} // file name: path
	for _, group := range dropInNames(name) {
		for _, dir := range dirs {
			d := path.Join(dir, group+".d")
			entries, err := tree.ReadDir(d)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				if strings.HasSuffix(e, ".conf") && !strings.HasPrefix(e, ".") && chosen[e] == "" {
					chosen[e] = path.Join(d, e)
				}
			}
		}
	}
	var files []File
	for _, n := range slices.Sorted(maps.Keys(chosen)) {
		if target, err := tree.Readlink(chosen[n]); err == nil && target == "/dev/null" {
			continue // this masks the drop-ins of the same name with lower precedence
		}
		content, err := tree.ReadFile(chosen[n])
		if err != nil {
			return nil, err
		}
		files = append(files, File{Path: chosen[n], Content: string(content)})
	}
	return files, nil
}

// dropInNames returns the names whose .d directories apply to the unit, the most specific
// one first: a-b@i.service, a-b@.service, a-.service, service.
func dropInNames(name string) []string {
	names := []string{name}
	if t := templateName(name); t != name {
		names = append(names, t)
	}
	prefix, _, _ := strings.Cut(strings.TrimSuffix(name, ".service"), "@")
	for i := len(prefix) - 1; i > 0; i-- {
		if prefix[i-1] == '-' {
			names = append(names, prefix[:i]+".service")
		}
	}
	return append(names, "service")
}

// Enabled reports whether the unit starts at boot, because of a link in the .wants or
// .requires directory of a target.
func Enabled(tree Tree, name string) bool {
	for _, dir := range dirs {
		for _, target := range []string{"multi-user.target", "default.target"} {
			for _, kind := range []string{".wants", ".requires"} {
				if _, err := tree.Readlink(path.Join(dir, target+kind, name)); err == nil {
					return true
				}
			}
		}
	}
	return false
}
