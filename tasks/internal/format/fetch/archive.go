package fetch

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/url"
	"os"
	"strings"
)

// ArchiveKind returns the kind of archive that a path or URL names: .tar.gz, .zip, or "".
func ArchiveKind(address string) string {
	name := address
	if u, err := url.Parse(address); err == nil {
		name = u.Path
	}
	switch {
	case strings.HasSuffix(name, ".tar.gz"), strings.HasSuffix(name, ".tgz"):
		return ".tar.gz"
	case strings.HasSuffix(name, ".zip"):
		return ".zip"
	}
	return ""
}

// Member is a file in an archive.
type Member struct {
	Name    string // its path there, as written
	Regular bool   // a file, and no directory or link
	open    func() (io.ReadCloser, error)
}

// Store stores the member in a temporary file. It can be called only until the next member
// is read.
func (m Member) Store() (File, error) {
	if !m.Regular {
		return File{}, fmt.Errorf("%q in the archive is not a regular file", m.Name)
	}
	r, err := m.open()
	if err != nil {
		return File{}, err
	}
	defer r.Close()
	return store(r, func(int) {})
}

// Members reads the archive in a file, of a kind that ArchiveKind returns. An error ends it.
func Members(file, kind string) iter.Seq2[Member, error] {
	if kind == ".zip" {
		return zipMembers(file)
	}
	return tarMembers(file)
}

func tarMembers(file string) iter.Seq2[Member, error] {
	return func(yield func(Member, error) bool) {
		f, err := os.Open(file)
		if err != nil {
			yield(Member{}, err)
			return
		}
		defer f.Close()
		z, err := gzip.NewReader(f)
		if err != nil {
			yield(Member{}, err)
			return
		}
		for t := tar.NewReader(z); ; {
			h, err := t.Next()
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				yield(Member{}, err)
				return
			}
			open := func() (io.ReadCloser, error) { return io.NopCloser(t), nil }
			if !yield(Member{Name: h.Name, Regular: h.Typeflag == tar.TypeReg, open: open}, nil) {
				return
			}
		}
	}
}

func zipMembers(file string) iter.Seq2[Member, error] {
	return func(yield func(Member, error) bool) {
		z, err := zip.OpenReader(file)
		if err != nil {
			yield(Member{}, err)
			return
		}
		defer z.Close()
		for _, f := range z.File {
			if !yield(Member{Name: f.Name, Regular: f.Mode().IsRegular(), open: f.Open}, nil) {
				return
			}
		}
	}
}
