package program

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/tasks/internal/format/fetch"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// official is where the etcd project publishes its releases.
const official = "https://github.com/etcd-io/etcd/releases/download/v{version}/etcd-v{version}-linux-{arch}.tar.gz"

// release is the programs of one version for one architecture, as files of this machine. The
// source is read once for all hosts.
type release struct {
	turn      chan struct{} // holds a token while nobody loads it
	programs  map[string]fetch.File
	location  string
	checked   string       // how its sum was checked
	temporary []fetch.File // to be removed
	examined  sync.Map     // the versions and architectures that the program was found to be for
}

// Close removes what was stored for the release.
func (r *release) Close() error {
	for _, f := range r.temporary {
		f.Remove()
	}
	r.temporary, r.programs = nil, nil
	return nil
}

// badSource is an error of the source that another attempt does not cure.
type badSource struct{ text, help string }

func (e *badSource) Error() string { return e.text }

// openRelease returns the programs of the source for an architecture. The caller must call close
// when it no longer reads them.
func openRelease(ctx context.Context, l engine.Look, a args, arch string) (r *release, closeIt func(), err error) {
	a = a.withMirror(l.Cluster.Install)
	fill := strings.NewReplacer("{version}", a.Version, "{arch}", arch).Replace
	location := fill(plans.ValueOr(a.Source, official))
	sum := fill(plans.ValueOr(a.SHA256, ""))
	thing, isKept := l.Kept.Get("etcd release "+location+" "+sum, func() io.Closer {
		return &release{turn: make(chan struct{}, 1), location: location}
	})
	shared := thing.(*release)
	select {
	case shared.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, func() {}, ctx.Err()
	}
	defer func() { <-shared.turn }()
	if shared.programs == nil {
		if err := shared.load(ctx, l, sum); err != nil {
			_ = shared.Close() // it removes temporary files only, also below
			return nil, func() {}, err
		}
	}
	return shared, func() {
		if !isKept {
			_ = shared.Close()
		}
	}, nil
}

// withMirror gives a task that names no source that of the inventory, if it can have more than one version.
func (a args) withMirror(i *engine.Install) args {
	if a.Source == nil && i != nil && strings.Contains(i.Source, "{version}") {
		a.Source, a.SHA256 = &i.Source, &i.SHA256
	}
	return a
}

// load stores the programs of the source, and checks its sum.
func (r *release) load(ctx context.Context, l engine.Look, sum string) error {
	list, err := findSums(ctx, l, r.location, sum)
	if err != nil {
		return err
	}
	whole, err := r.open(ctx, l)
	if err != nil {
		return err
	}
	if err := list.check(r.location, whole.SHA256); err != nil {
		return err
	}
	if r.checked = list.from; list.from == "" {
		r.checked = "not checked: there is no checksum for it"
	}
	kind := fetch.ArchiveKind(r.location)
	if kind == "" {
		r.programs = map[string]fetch.File{"etcd": whole}
		return nil
	}
	found := map[string]fetch.File{}
	broken := func(err error) error {
		return &badSource{fmt.Sprintf("%s cannot be unpacked: %v", r.location, err), "get the file again, or free some space for temporary files on this machine"}
	}
	for m, err := range fetch.Members(whole.Path, kind) {
		if err != nil {
			return broken(err)
		}
		name := path.Base(m.Name)
		if _, twice := found[name]; twice || !m.Regular || name != "etcd" && !slices.Contains(tools, name) {
			continue
		}
		f, err := m.Store()
		if err != nil {
			return broken(err)
		}
		found[name], r.temporary = f, append(r.temporary, f)
		if len(found) == 1+len(tools) {
			break
		}
	}
	if _, ok := found["etcd"]; !ok {
		return &badSource{r.location + " has no file etcd", "use a release archive of etcd, or the binary itself"}
	}
	r.programs = found
	return nil
}

// open returns the source itself as a file of this machine.
func (r *release) open(ctx context.Context, l engine.Look) (fetch.File, error) {
	if !isURL(r.location) {
		l.Say("reading %s", r.location)
		return sumFile(r.location)
	}
	l.Say("downloading %s", r.location)
	f, err := fetch.Get(ctx, http.DefaultClient, r.location, l.Progress)
	if err == nil {
		r.temporary = append(r.temporary, f)
	}
	return f, err
}

func sumFile(name string) (fetch.File, error) {
	f, err := os.Open(name)
	if err != nil {
		return fetch.File{}, unreadable(name, err)
	}
	defer f.Close()
	sum := sha256.New()
	n, err := io.Copy(sum, f)
	if err != nil {
		return fetch.File{}, unreadable(name, err)
	}
	return fetch.File{Path: name, Size: n, SHA256: hex.EncodeToString(sum.Sum(nil))}, nil
}

// unreadable is the error for a file of this machine.
func unreadable(name string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return &badSource{name + " does not exist on this machine", "correct the source, or put the file there"}
	}
	return &badSource{fmt.Sprintf("%s on this machine cannot be read: %v", name, errors.Unwrap(err)), "name a binary or a release archive as the source, such as /srv/etcd/{version}/etcd"}
}

// sumList is what is known about the SHA-256 of a source. It is zero if nothing is.
type sumList struct {
	from           string   // what says so
	own, elsewhere []string // see sumsIn
}

// findSums reads the sums for the source. given is a sum, the place of a list, or "" for SHA256SUMS
// beside the source. Only that of a file of this machine may be missing.
func findSums(ctx context.Context, l engine.Look, location, given string) (sumList, error) {
	if digest.MatchString(given) {
		return sumList{from: "sha256", own: []string{strings.ToLower(given)}}, nil
	}
	list := sumList{from: given}
	if given == "" {
		list.from = beside(location, "SHA256SUMS")
	}
	name := list.from
	if isURL(name) {
		f, err := fetch.Get(ctx, http.DefaultClient, name, func(int64, int64) {})
		if err != nil {
			return list, fmt.Errorf("the checksum for %s is needed: %w", location, err)
		}
		defer f.Remove()
		name = f.Path
	} else if _, err := os.Lstat(name); given == "" && errors.Is(err, fs.ErrNotExist) {
		return sumList{}, nil
	}
	text, err := input.Read(input.List, name)
	if err != nil {
		return list, unreadable(list.from, err)
	}
	list.own, list.elsewhere = sumsIn(text, location)
	return list, nil
}

// check returns an error unless the list confirms the sum of the source, or there is no list.
func (s sumList) check(location, sum string) error {
	const help = "add the line that sha256sum prints for the genuine file, or set sha256 to the right checksum"
	switch {
	case s.from == "", len(s.own) == 0 && slices.Contains(s.elsewhere, sum):
		return nil
	case len(s.own) == 0 && len(s.elsewhere) > 0:
		return &badSource{fmt.Sprintf("%s has no checksum for %s in this directory, and a different checksum for a file of that name in another directory", s.from, path.Base(location)), help}
	case len(s.own) == 0:
		return &badSource{fmt.Sprintf("%s has no checksum for %s", s.from, path.Base(location)), help}
	case len(s.own) > 1:
		return &badSource{fmt.Sprintf("%s has different checksums for %s", s.from, path.Base(location)), "remove the wrong lines, or set sha256 to the right checksum"}
	case s.own[0] != sum:
		return &badSource{fmt.Sprintf("%s has the SHA-256 %s, but %s says %s", location, sum, s.from, s.own[0]), "the file is damaged or is the wrong file: get it again"}
	}
	return nil
}

// beside returns the place of another file in the folder of the source.
func beside(location, name string) string {
	if u, err := url.Parse(location); err == nil && isURL(location) {
		u.Path, u.RawPath = path.Join(path.Dir(u.Path), name), ""
		return u.String()
	}
	return path.Join(path.Dir(location), name)
}

// machines maps architectures to the machines in the headers of programs.
var machines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64, "ppc64le": elf.EM_PPC64, "s390x": elf.EM_S390}

// examine refuses a program that is not etcd of this version for Linux on this architecture, as
// far as the file shows it. It is not run here.
func (r *release) examine(version, arch string) error {
	if _, done := r.examined.Load(version + " " + arch); done {
		return nil
	}
	file := r.programs["etcd"]
	f, err := elf.Open(file.Path)
	if err != nil {
		return &badSource{r.location + " is not a Linux binary", "use a release archive of etcd, or the binary itself"}
	}
	defer f.Close()
	if want, ok := machines[arch]; ok && f.Machine != want {
		return &badSource{fmt.Sprintf("%s is built for another architecture than %s", r.location, arch), "write {arch} in the source, and put a binary for each architecture there"}
	}
	content, err := os.ReadFile(file.Path)
	if err != nil {
		return err
	}
	if !bytes.Contains(content, []byte(version)) { // etcd has its version as a text
		return &badSource{fmt.Sprintf("%s is not etcd %s", r.location, version), "ask for the version that it prints with --version, or write {version} in the source, and put a binary for each version there"}
	}
	r.examined.Store(version+" "+arch, true)
	return nil
}
