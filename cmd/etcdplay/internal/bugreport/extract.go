package bugreport

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

const (
	mostBytes = 256 << 20 // of all files, unpacked
	mostFiles = 10_000
)

// errForeign is a file that is no bug report.
var errForeign = errors.New("this is not a bug report of etcdplay")

// Extract checks a bug report, and writes its run into the state folder, where runs.OpenRun finds it.
// Nothing is written before everything was checked, and no name in the archive is used as a path.
func Extract(file, stateDir string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close() // only read
	files, err := unpack(f)
	if err != nil {
		return err
	}
	m, err := readManifest(files)
	if err != nil {
		return err
	}
	copies := map[string][]byte{}
	for _, e := range m.Files {
		data, ok := files[e.Name]
		if !ok {
			return fmt.Errorf("the bug report is not complete: it has no %s", e.Name)
		}
		if fmt.Sprintf("%x", sha256.Sum256(data)) != e.SHA256 {
			return fmt.Errorf("the bug report is damaged: %s was changed", e.Name)
		}
		if e.Path != "" {
			copies[e.Path] = data
		}
	}
	l, err := journal.Load(files[journalName])
	if err != nil {
		return err
	}
	if len(l.Payloads) == 0 {
		return errors.New("the bug report is damaged: its run journal is empty")
	}
	return runs.Import(stateDir, m.Run, l.Payloads, copies, files[planName])
}

// unpack returns the files of an archive by name.
func unpack(r io.Reader) (map[string][]byte, error) {
	zip, err := gzip.NewReader(r)
	if err != nil {
		return nil, errForeign
	}
	archive, files, left := tar.NewReader(zip), map[string][]byte{}, int64(mostBytes)
	for {
		h, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			// The checksum of the whole is behind the end of the archive.
			if _, err := io.Copy(io.Discard, io.LimitReader(zip, mostBytes)); err != nil {
				return nil, incomplete(err)
			}
			return files, nil
		case err != nil && len(files) == 0 && !errors.Is(err, io.ErrUnexpectedEOF):
			return nil, errForeign
		case err != nil:
			return nil, incomplete(err)
		case len(files) == 0 && h.Name != manifestName:
			return nil, errForeign
		case h.Typeflag != tar.TypeReg || files[h.Name] != nil:
			return nil, fmt.Errorf("the bug report is damaged: %q is not a file, or appears twice", h.Name)
		case h.Size > left || len(files) == mostFiles:
			return nil, fmt.Errorf("the bug report is too large: it has more than %d MiB or %d files", mostBytes>>20, mostFiles)
		}
		data, err := io.ReadAll(io.LimitReader(archive, h.Size))
		if err != nil {
			return nil, incomplete(err)
		}
		files[h.Name], left = data, left-h.Size
	}
}

func incomplete(err error) error {
	return fmt.Errorf("the bug report is damaged or not complete: %w", err)
}

func readManifest(files map[string][]byte) (manifest, error) {
	var m manifest
	// The version comes first: a newer report may have fields of other types.
	var head struct {
		Version int `json:"etcdplay_bug_report"`
	}
	if err := json.Unmarshal(files[manifestName], &head); err != nil && !errors.As(err, new(*json.UnmarshalTypeError)) || head.Version < 1 {
		return m, errForeign
	}
	if head.Version > Version {
		return m, fmt.Errorf("the bug report has format %d, and this version of etcdplay reads formats up to %d", head.Version, Version)
	}
	if err := json.Unmarshal(files[manifestName], &m); err != nil {
		return m, incomplete(err)
	}
	if !engine.IsRunID(m.Run) {
		return m, fmt.Errorf("the bug report is damaged: %q is not the ID of a run", m.Run)
	}
	return m, nil
}
