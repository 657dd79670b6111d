package rehearsal

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// Needs is what a sandbox takes of this machine.
type Needs struct {
	Memory, Disk int64 // bytes
}

// runMemory is what the process of a run takes beside its sandbox.
const runMemory = 64 << 20

// MeasureNeeds returns what a running sandbox needs, and the run in it.
func MeasureNeeds(s *sandbox.Sandbox) Needs {
	n := Needs{Memory: runMemory}
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, p := range processes {
		// A process that has ended, or is another user's, has none.
		exe, _ := os.Readlink(filepath.Join(p, "exe"))
		cwd, _ := os.Readlink(filepath.Join(p, "cwd"))
		if strings.HasPrefix(exe, s.Dir+"/") || strings.HasPrefix(cwd, s.Dir+"/") {
			n.Memory += kilobytes(filepath.Join(p, "status"), "VmRSS")
		}
	}
	// What vanishes meanwhile needs nothing.
	_ = filepath.WalkDir(s.Dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			n.Disk += info.Size()
		}
		return nil
	})
	return n
}

// Parallel returns how many sandboxes that need as much this machine can run at once, with their
// folders in dir. It is at least one.
func (n Needs) Parallel(dir string) int {
	// A run mostly waits for etcd, so a processor has time for two.
	most := int64(2 * runtime.NumCPU())
	// A quarter of what is free stays free.
	if free := kilobytes("/proc/meminfo", "MemAvailable"); free > 0 {
		most = min(most, free/4*3/max(n.Memory, 1))
	}
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) == nil {
		most = min(most, int64(disk.Bavail)*int64(disk.Bsize)/4*3/max(n.Disk, 1))
	}
	return int(max(most, 1))
}

// kilobytes returns the value of a line such as "MemAvailable:   1024 kB" in bytes; 0 if there is none.
func kilobytes(file, name string) int64 {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			var kb int64
			// Another form counts as none.
			_, _ = fmt.Sscan(value, &kb)
			return kb << 10
		}
	}
	return 0
}
