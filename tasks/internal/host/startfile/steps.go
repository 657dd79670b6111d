package startfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// A key and its certificates are several files, and a rename replaces only one. etcd does not start with a
// key that does not match. So each file first becomes a link to itself that leads through one common link,
// FIRST.etcdplay-switch/now. One rename turns that link to the new files. Then each link becomes the file
// that it leads to. After every step, all paths show the old files, or all show the new ones.

// Step is one atomic change.
type Step struct {
	Command string       // a line of a script
	locally func() error // the same change on localhost
	files   []string
}

// Steps is changes in their order.
type Steps []Step

// add appends a step. Its files are absolute paths of the host.
func (s *Steps) add(locally func() error, command string, files ...string) {
	for _, file := range files {
		command += " " + shellword.Quote("."+file)
	}
	*s = append(*s, Step{command, locally, files})
}

// addForEach appends a step that does the same to each file.
func (s *Steps) addForEach(locally func(file string) error, command string, files ...string) {
	s.add(func() error { return errors.Join(lists.Map(files, locally)...) }, command, files...)
}

func (s *Steps) remove(files ...string) { s.addForEach(removeLocal, "rm -f", files...) }

func (s *Steps) sync(dirs ...string) { s.addForEach(journal.SyncDir, "sync", dirs...) }

// link creates a relative symbolic link, which also holds in a container that has the folder.
func (s *Steps) link(at, target string) {
	rel, _ := filepath.Rel(path.Dir(at), target) // both are absolute
	s.remove(at)
	s.add(func() error { return os.Symlink("./"+rel, at) }, "ln -sn "+shellword.Quote("./"+rel), at)
}

// alias gives the file that from leads to another name.
func (s *Steps) alias(from, to string) {
	s.remove(to)
	s.add(func() error { return aliasLocal(from, to) }, "ln -Ln", from, to)
}

// rename replaces a file, and waits until that is on disk.
func (s *Steps) rename(from, to string) {
	s.add(func() error { return os.Rename(from, to) }, "mv -f", from, to)
	s.sync(path.Dir(to))
}

// Settle ends a switch of these files where it is. seen has their state.
func (s *Steps) Settle(files []string, seen map[string]pki.File) {
	for _, file := range files {
		if seen[file].IsLink {
			s.alias(file, file+tempEnding)
			s.rename(file+tempEnding, file)
		}
	}
	for _, file := range files {
		s.addForEach(os.RemoveAll, "rm -rf", file+switchEnding, file+oldEnding, file+tempEnding)
	}
}

// turn puts the staged files in use. All files must exist, and none may be a link.
func (s *Steps) turn(files []string) {
	dir := files[len(files)-1] + switchEnding // beside a certificate, which more users can reach than the key
	s.addForEach(makeLocalDir, "mkdir", dir, dir+"/old", dir+"/new", dir+"/next")
	for i, file := range files {
		s.alias(file, file+oldEnding)
		s.link(dir+"/old/"+strconv.Itoa(i), file+oldEnding)
		s.link(dir+"/new/"+strconv.Itoa(i), file+NewEnding)
		s.sync(path.Dir(file))
	}
	s.link(dir+"/now", dir+"/old")
	s.sync(dir+"/old", dir+"/new", dir)
	links := map[string]pki.File{}
	for i, file := range files {
		s.link(file+tempEnding, dir+"/now/"+strconv.Itoa(i))
		s.rename(file+tempEnding, file)
		links[file] = pki.File{IsLink: true}
	}
	// Not every mv puts a link over a link to a folder if it is given that name, but all do if they are given its folder.
	s.add(func() error { return os.Symlink("./new", dir+"/next/now") }, "ln -s ./new", dir+"/next/now")
	s.add(func() error { return os.Rename(dir+"/next/now", dir+"/now") }, "mv -f", dir+"/next/now", dir)
	s.sync(dir)
	s.Settle(files, links)
}

// PlanSwitch returns the steps that put the staged ones among these files in use, from any state in which
// an earlier attempt has ended. files is a key and its certificates, or one file; seen has them with the
// endings of staged and kept files.
func PlanSwitch(files []string, seen map[string]pki.File, run string) (s Steps) {
	s.Settle(files, seen)
	var staged []string
	isWhole := true
	for _, file := range files {
		if !seen[file+NewEnding].Exists {
			continue
		}
		staged, isWhole = append(staged, file), isWhole && seen[file].Exists
		if seen[file].Exists && !seen[KeptName(file, run)].Exists {
			s.alias(file, KeptName(file, run))
		}
	}
	if isWhole && len(staged) > 1 {
		s.turn(staged)
	} else {
		for _, file := range staged { // mv refuses two names of one file
			isInPlace := "[ " + shellword.Quote("."+file) + " -ef " + shellword.Quote("."+file+NewEnding) + " ]"
			s.add(func() error { return os.Rename(file+NewEnding, file) }, isInPlace+" || mv -f", file+NewEnding, file)
			s.sync(path.Dir(file))
		}
	}
	for _, file := range staged {
		s.remove(file + NewEnding)
	}
	return s
}

// PlanWayBack returns the steps that put the files back that the run has kept. The present ones are staged
// again, so that the run can go on.
func PlanWayBack(files []string, seen map[string]pki.File, run string) (s Steps) {
	s.Settle(files, seen)
	kept := lists.Filter(files, func(file string) bool { return seen[KeptName(file, run)].Exists })
	if len(kept) == 0 {
		return s
	}
	for _, file := range kept {
		s.alias(file, file+undoneEnding)
		s.alias(KeptName(file, run), file+NewEnding)
	}
	s.turn(kept)
	for _, file := range kept {
		s.rename(file+undoneEnding, file+NewEnding)
	}
	return s
}

// Run takes the steps: on localhost in Go, and on other hosts in one script.
func (s Steps) Run(ctx context.Context, h conn.Host) error {
	if !conn.IsLocalhost(h) {
		commands := lists.Map(s, func(step Step) string { return step.Command })
		return RunScript(ctx, h, nil, "umask 022\n"+strings.Join(commands, "\n"), s.listFiles()...)
	}
	for _, step := range s {
		if err := step.locally(); err != nil {
			return fmt.Errorf("on %s: %w", h.Name(), err)
		}
	}
	return nil
}

// listFiles returns the files of the steps, without those in the folder of a switch.
func (s Steps) listFiles() []string {
	all := lists.Union(lists.FlatMap(s, func(step Step) []string { return step.files }))
	return slices.DeleteFunc(all, func(file string) bool { return strings.Contains(file, switchEnding+"/") })
}

// Switch puts in use what is staged for these files, and keeps the old ones.
func Switch(ctx context.Context, h engine.Hands, files ...string) error {
	seen, err := ReadForSwitch(ctx, h.Host, files, h.RunID)
	if err != nil {
		return err
	}
	return PlanSwitch(files, seen, h.RunID).Run(ctx, h.Host)
}

// ReadForSwitch reads files with their staged and kept ones.
func ReadForSwitch(ctx context.Context, r conn.Reader, files []string, run string) (map[string]pki.File, error) {
	all := lists.FlatMap(files, func(file string) []string { return []string{file, file + NewEnding, KeptName(file, run)} })
	seen, _, err := ReadFiles(ctx, r, all...)
	return seen, err
}

// DiscardStaged ends an interrupted switch of these files, and removes what is staged.
func DiscardStaged(ctx context.Context, h conn.Host, files []string) error {
	seen, _, err := ReadFiles(ctx, h, files...)
	if err != nil {
		return err
	}
	var s Steps
	s.Settle(files, seen)
	for _, file := range files {
		s.remove(file+NewEnding, file+undoneEnding)
	}
	return s.Run(ctx, h)
}
