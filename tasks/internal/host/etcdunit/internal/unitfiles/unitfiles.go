// Package unitfiles finds and reads the files of a systemd unit, including the sources of a unit that Quadlet generates.
// It must not know etcd's settings, start scripts or edits.
package unitfiles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// Unit is what the files of a unit say.
type Unit struct {
	Env      map[string]string // of the unit's process
	Sources  []source.File     // the files that were read: unit file, drop-ins, environment files
	Settings []Directive       // of unit file and drop-ins, in the order in which they take effect

	MissingEnvFiles []string // that EnvironmentFile= names, and that do not exist

	IsGenerated bool
	SourcePath  string   // from which the unit file is generated; "" if it does not say
	Quadlet     []string // the files from which Quadlet generates it, which take its place in sources
}

// Read reads the files of a unit. It makes the reads of more in the same round trip
// to the host.
func Read(ctx context.Context, r conn.Reader, u conn.Unit, more ...*conn.Glance) (read Unit, err error) {
	env := map[string]string{}
	read.Env = env
	if u.LoadState == "masked" {
		conn.LookAt(ctx, r, more...)
		return read, nil // its file is a link to /dev/null
	}
	for _, e := range u.Environment {
		name, value, _ := strings.Cut(e, "=")
		env[name] = value
	}
	paths := lists.Without(append([]string{u.FragmentPath}, u.DropInPaths...), "")
	units := len(paths)
	for _, f := range u.EnvironmentFiles {
		fitting, err := matchingFiles(ctx, r, strings.TrimPrefix(f, "-"))
		if err != nil {
			return read, err
		}
		paths = append(paths, fitting...)
	}
	files := lists.Map(paths, func(p string) *conn.Glance { return &conn.Glance{What: conn.ReadFile, Path: p} })
	conn.LookAt(ctx, r, append(slices.Clone(files), more...)...)
	var taken []string
	for i, f := range files {
		switch text := string(f.Data); {
		case errors.Is(f.Err, fs.ErrNotExist) && i < units: // it was removed since systemd read it
		case errors.Is(f.Err, fs.ErrNotExist):
			read.MissingEnvFiles = append(read.MissingEnvFiles, f.Path)
		case f.Err != nil:
			return read, fmt.Errorf("%s: %w", f.Path, f.Err)
		case i < units:
			if err := read.addSources(ctx, r, source.File{Path: f.Path, Text: text}); err != nil {
				return read, err
			}
			settings, _ := unittext.Parse(text) // systemd skips lines that cannot be parsed
			for _, s := range settings {
				read.Settings = append(read.Settings, Directive{s, f.Path})
				if s.Name == "UnsetEnvironment" {
					taken = append(taken, cmdline.SplitWords(s.Value)...)
				}
			}
		default:
			read.Sources = append(read.Sources, source.File{Path: f.Path, Text: text})
			maps.Copy(env, Variables(text))
		}
	}
	maps.DeleteFunc(env, func(name, value string) bool {
		return slices.Contains(taken, name) || slices.Contains(taken, name+"="+value)
	})
	return read, nil
}

// addSources adds a unit file or a drop-in. Quadlet writes its unit again at each reload, so only the files from which
// it does that show where a setting is written, and when it was changed.
func (f *Unit) addSources(ctx context.Context, r conn.Reader, file source.File) error {
	if IsGenerated(file.Path) && !IsDropin(file.Path) {
		f.IsGenerated, f.SourcePath = true, findSourcePath(file.Text)
	}
	containerFile := FindQuadletSource(file.Path, file.Text)
	if containerFile == "" {
		f.Sources = append(f.Sources, file)
		return nil
	}
	files, err := ReadQuadletFiles(ctx, r, containerFile)
	f.Sources = append(f.Sources, files...)
	f.Quadlet = lists.Map(files, func(s source.File) string { return s.Path })
	return err
}

// matchingFiles returns the files that EnvironmentFile= names, which may be a pattern, in
// the order in which systemd reads them.
func matchingFiles(ctx context.Context, r conn.Reader, pattern string) (files []string, err error) {
	if !strings.ContainsAny(pattern, "*?[") {
		return []string{pattern}, nil
	}
	dir, name := path.Split(pattern)
	if strings.ContainsAny(dir, "*?[") {
		return nil, fmt.Errorf("cannot read the variables of the unit: EnvironmentFile=%s has a pattern in the name of a directory", pattern)
	}
	infos, err := r.ReadDir(ctx, path.Clean(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	for _, i := range infos { // in the order of names
		if strings.HasPrefix(path.Base(i.Path), ".") && !strings.HasPrefix(name, ".") {
			continue // as for a shell, * does not match it
		}
		if fits, err := path.Match(name, path.Base(i.Path)); err != nil {
			return nil, fmt.Errorf("EnvironmentFile=%s: %w", pattern, err)
		} else if fits {
			files = append(files, i.Path)
		}
	}
	return files, nil
}

// Variables returns the variables in the text of an environment file.
func Variables(content string) map[string]string {
	variables, _ := unittext.ParseEnvironment(content, unittext.CommentEnds) // systemd tolerates these mistakes
	env := map[string]string{}
	for _, v := range variables {
		env[v.Name] = v.Value
	}
	return env
}
