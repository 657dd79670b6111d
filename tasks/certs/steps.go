package certs

import (
	"context"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A key and its certificates are several files, and a rename replaces only one. etcd does not start with a
// key that does not match. So each file first becomes a link to itself that leads through one common link,
// FIRST.etcdplay-switch/now. One rename turns that link to the new files. Then each link becomes the file
// that it leads to. After every step, all paths show the old files, or all show the new ones.

// steps is lines of a script, each of which is one atomic change.
type steps []string

// stepsPrelude makes mv replace a link to a folder, instead of moving the file into it.
const stepsPrelude = `umask 022; T=-T; [ "$(uname)" != Darwin ] || T=-h` + "\n"

// add appends a command. Its files are absolute paths of the host.
func (s *steps) add(command string, files ...string) {
	for _, file := range files {
		command += " " + quote("."+file)
	}
	*s = append(*s, command)
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// link creates a relative symbolic link, which also holds in a container that has the folder.
func (s *steps) link(at, target string) {
	rel, _ := filepath.Rel(path.Dir(at), target) // both are absolute
	s.add("rm -f", at)
	s.add("ln -sn "+quote("./"+rel), at)
}

// alias gives the file that from leads to another name.
func (s *steps) alias(from, to string) {
	s.add("rm -f", to)
	s.add("ln -Ln", from, to)
}

// rename replaces a file, and waits until that is on disk.
func (s *steps) rename(from, to string) {
	s.add("mv -f $T", from, to)
	s.add("sync", path.Dir(to))
}

// settle ends a switch of these files where it is. seen has their state.
func (s *steps) settle(files []string, seen map[string]hostFile) {
	for _, file := range files {
		if seen[file].isLink {
			s.alias(file, file+tempEnding)
			s.rename(file+tempEnding, file)
		}
	}
	for _, file := range files {
		s.add("rm -rf", file+switchEnding, file+oldEnding, file+tempEnding)
	}
}

// turn puts the staged files in use. All files must exist, and none may be a link.
func (s *steps) turn(files []string) {
	dir := files[len(files)-1] + switchEnding // beside a certificate, which more users can reach than the key
	s.add("mkdir", dir, dir+"/old", dir+"/new")
	for i, file := range files {
		s.alias(file, file+oldEnding)
		s.link(dir+"/old/"+strconv.Itoa(i), file+oldEnding)
		s.link(dir+"/new/"+strconv.Itoa(i), file+newEnding)
		s.add("sync", path.Dir(file))
	}
	s.link(dir+"/now", dir+"/old")
	s.add("sync", dir+"/old", dir+"/new", dir)
	links := map[string]hostFile{}
	for i, file := range files {
		s.link(file+tempEnding, dir+"/now/"+strconv.Itoa(i))
		s.rename(file+tempEnding, file)
		links[file] = hostFile{isLink: true}
	}
	s.link(dir+"/next", dir+"/new")
	s.rename(dir+"/next", dir+"/now")
	s.settle(files, links)
}

// planSwitch returns the steps that put the staged ones among these files in use, from any state in which
// an earlier attempt has ended. files is a key and its certificates, or one file; seen has them with the
// endings of staged and kept files.
func planSwitch(files []string, seen map[string]hostFile, run string) (s steps) {
	s.settle(files, seen)
	var staged []string
	isWhole := true
	for _, file := range files {
		if !seen[file+newEnding].exists {
			continue
		}
		staged, isWhole = append(staged, file), isWhole && seen[file].exists
		if seen[file].exists && !seen[keptName(file, run)].exists {
			s.alias(file, keptName(file, run))
		}
	}
	if isWhole && len(staged) > 1 {
		s.turn(staged)
	} else {
		for _, file := range staged { // mv refuses two names of one file
			s.add("[ " + quote("."+file) + " -ef " + quote("."+file+newEnding) + " ] || mv -f $T " + quote("."+file+newEnding) + " " + quote("."+file))
			s.add("sync", path.Dir(file))
		}
	}
	for _, file := range staged {
		s.add("rm -f", file+newEnding)
	}
	return s
}

// planWayBack returns the steps that put the files back that the run has kept. The present ones are staged
// again, so that the run can go on.
func planWayBack(files []string, seen map[string]hostFile, run string) (s steps) {
	s.settle(files, seen)
	var kept []string
	for _, file := range files {
		if seen[keptName(file, run)].exists {
			kept = append(kept, file)
		}
	}
	if len(kept) == 0 {
		return s
	}
	for _, file := range kept {
		s.alias(file, file+undoneEnding)
		s.alias(keptName(file, run), file+newEnding)
	}
	s.turn(kept)
	for _, file := range kept {
		s.rename(file+undoneEnding, file+newEnding)
	}
	return s
}

func (s steps) run(ctx context.Context, h conn.Host) error {
	return runScript(ctx, h, nil, stepsPrelude+strings.Join(s, "\n"))
}

// readForSwitch reads files with their staged and kept ones.
func readForSwitch(ctx context.Context, r conn.Reader, files []string, run string) (map[string]hostFile, error) {
	var all []string
	for _, file := range files {
		all = append(all, file, file+newEnding, keptName(file, run))
	}
	seen, _, err := readFiles(ctx, r, all...)
	return seen, err
}

// discardStaged ends an interrupted switch of these files, and removes what is staged.
func discardStaged(ctx context.Context, h conn.Host, files []string) error {
	seen, _, err := readFiles(ctx, h, files...)
	if err != nil {
		return err
	}
	var s steps
	s.settle(files, seen)
	for _, file := range files {
		s.add("rm -f", file+newEnding, file+undoneEnding)
	}
	return s.run(ctx, h)
}
