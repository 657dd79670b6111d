package supervisor

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	runjournal "github.com/etcdplay/etcdplay/engine/journal"
)

// TwinFile has what the hosts of a sandbox have in common with real ones: a TwinHost for each, by
// name. Other sandboxes do not have it.
const TwinFile = "twin.json"

// FailedCommand is before the command of a unit that has failed, in the journal of a host that is like
// a real one.
const FailedCommand = "The command that failed: "

// TwinHost is what a host has in common with a real one, beside its files.
type TwinHost struct {
	// Programs are those that the real host has and that its units run beside etcd. They could do
	// anything, so they are not run: they succeed.
	Programs    []string     `json:"programs,omitempty"`
	FileSystems []FileSystem `json:"file_systems,omitempty"`
}

// FileSystem is one of the file systems of a real host.
type FileSystem struct {
	Dirs []string `json:"dirs"` // directories on it, absolute; what is below one is on it too, unless another has it
	Free int64    `json:"free"` // bytes
	// Used is the size of the files in the sandbox that correspond to those of the real host.
	Used int64 `json:"used,omitempty"`
}

// readTwins returns the hosts in the file TwinFile of the sandbox in dir; nil if it has none.
func readTwins(dir string) (map[string]TwinHost, error) {
	text, err := os.ReadFile(filepath.Join(dir, TwinFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var hosts map[string]TwinHost
	return hosts, json.Unmarshal(text, &hosts)
}

// readTwin returns what a host of the sandbox in dir has in common with a real one; nil if nothing.
func readTwin(dir, host string) (*TwinHost, error) {
	hosts, err := readTwins(dir)
	if h, ok := hosts[host]; ok {
		return &h, err
	}
	return nil, err
}

// fileSystemOf returns the index of the file system that has p; -1 if it is not known.
func (h TwinHost) fileSystemOf(p string) int {
	found, longest := -1, -1
	for i, f := range h.FileSystems {
		for _, dir := range f.Dirs {
			if len(dir) > longest && (dir == "/" || p == dir || strings.HasPrefix(p, dir+"/")) {
				found, longest = i, len(dir)
			}
		}
	}
	return found
}

// used returns the size of the files below root on each file system. The journals of a sandbox
// are no files of the real host.
func (h TwinHost) used(root string) ([]int64, error) {
	sizes := make([]int64, len(h.FileSystems))
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // removed meanwhile
		}
		if err != nil {
			return err
		}
		at := path.Join("/", strings.TrimPrefix(p, root))
		if at == "/var/log/journal" {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() {
			return nil
		}
		info, err := d.Info()
		if err != nil {
			return nil // removed meanwhile
		}
		if i := h.fileSystemOf(at); i >= 0 {
			sizes[i] += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return sizes, err
}

// Growth returns by how many bytes the files of a host have grown on each of its file systems
// since SetSpace.
func Growth(dir, host string) ([]int64, error) {
	h, err := readTwin(dir, host)
	if err != nil || h == nil {
		return nil, err
	}
	sizes, err := h.used(filepath.Join(dir, HostsDir, host))
	for i := range sizes {
		sizes[i] -= h.FileSystems[i].Used
	}
	return sizes, err
}

// SetSpace has the files that the hosts have now count as those of the real hosts.
func SetSpace(dir string) error {
	hosts, err := readTwins(dir)
	if err != nil {
		return err
	}
	for name, h := range hosts {
		sizes, err := h.used(filepath.Join(dir, HostsDir, name))
		if err != nil {
			return err
		}
		for i := range sizes {
			h.FileSystems[i].Used = sizes[i]
		}
	}
	text, err := json.Marshal(hosts)
	if err != nil {
		return err
	}
	return runjournal.ReplaceFile(filepath.Join(dir, TwinFile), text)
}

// FreeBytes returns the space that the real host has left on the file system of p, if its files grow
// as those in the sandbox did. known is false for a host that has no such limit.
func FreeBytes(dir, host, p string) (free uint64, known bool, err error) {
	h, err := readTwin(dir, host)
	if err != nil || h == nil {
		return 0, false, err
	}
	i := h.fileSystemOf(p)
	if i < 0 {
		return 0, false, nil
	}
	sizes, err := h.used(filepath.Join(dir, HostsDir, host))
	if err != nil {
		return 0, false, err
	}
	return uint64(max(0, h.FileSystems[i].Free-(sizes[i]-h.FileSystems[i].Used))), true, nil
}
