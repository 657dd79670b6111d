package yield

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/size"
)

// Machine reads the files of the kernel below the root directory.
type Machine struct{ Root fs.FS }

// Here returns this machine.
func Here() Machine { return Machine{os.DirFS("/")} }

// Need is memory, in bytes.
type Need struct {
	Heap    int64 // of the process
	Cache   int64 // for the files that it maps
	Members int64 // for the databases of the members, which have to stay in the page cache
}

// WhyTooLittle says why the process would take memory that the members need, or would exceed a limit; "" if nothing
// shows that.
func (m Machine) WhyTooLittle(n Need) string {
	// The kernel counts the members' cached databases as available.
	availableKiB, isKnown := m.readTable("proc/meminfo")["MemAvailable:"]
	if available := availableKiB << 10; isKnown && available < n.Heap+n.Cache+n.Members {
		return fmt.Sprintf("it needs about %s of memory, and the page cache needs %s for the live database, but only %s are available",
			size.Format(n.Heap+n.Cache), size.Format(n.Members), size.Format(available))
	}
	for _, g := range m.listLimits() {
		// bbolt maps its database, so a member in this cgroup shows as mapped files. Without one, the limit itself keeps
		// the process from taking a member's cache.
		needed := n.Heap
		if hasMember := g.mapped >= n.Cache/2; hasMember {
			needed += n.Cache + min(g.mapped, n.Members)
		}
		if g.available < needed {
			return fmt.Sprintf("it needs about %s of memory, but the limit of the cgroup %s leaves only %s", size.Format(needed), g.name, size.Format(max(g.available, 0)))
		}
	}
	return ""
}

// CountKills returns how many processes the kernel has killed for memory since the boot, also for the limit of a
// cgroup; zero before Linux 4.13.
func (m Machine) CountKills() int64 { return m.readTable("proc/vmstat")["oom_kill"] }

// limit is a cgroup that limits the memory of this process.
type limit struct {
	name      string
	available int64 // bytes that are free, or page cache
	mapped    int64 // bytes of that page cache that processes have mapped
}

// controller has the names of one version of cgroups.
type controller struct {
	mount  string
	limits []string // files
	usage  string   // a file
	cache  []string // in memory.stat
	mapped string   // likewise
}

var (
	version1 = controller{"sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}, "memory.usage_in_bytes", []string{"total_active_file", "total_inactive_file"}, "total_mapped_file"}
	version2 = controller{"sys/fs/cgroup", []string{"memory.max", "memory.high"}, "memory.current", []string{"active_file", "inactive_file"}, "file_mapped"}
)

// listLimits returns those of the cgroup of this process, and of the cgroups above it.
func (m Machine) listLimits() (all []limit) {
	for line := range strings.Lines(m.read("proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		switch {
		case !path.IsAbs(group):
		case controllers == "":
			all = append(all, m.readLimits(version2, group)...)
		case slices.Contains(strings.Split(controllers, ","), "memory"):
			all = append(all, m.readLimits(version1, group)...)
		}
	}
	return all
}

func (m Machine) readLimits(c controller, group string) (all []limit) {
	dir := path.Join(c.mount, group)
	for _, file := range c.limits {
		most, isLimited := m.readNumber(path.Join(dir, file)) // "max" is no number
		used, isKnown := m.readNumber(path.Join(dir, c.usage))
		if !isLimited || !isKnown {
			continue
		}
		stat := m.readTable(path.Join(dir, "memory.stat"))
		for _, name := range c.cache {
			used -= stat[name]
		}
		all = append(all, limit{name: group, available: most - max(used, 0), mapped: stat[c.mapped]})
	}
	if group == "/" {
		return all
	}
	return append(all, m.readLimits(c, path.Dir(group))...)
}

// read returns "" for a file that cannot be read: what is not known does not keep the process from its work.
func (m Machine) read(file string) string {
	content, _ := fs.ReadFile(m.Root, file)
	return string(content)
}

func (m Machine) readNumber(file string) (n int64, ok bool) {
	n, err := strconv.ParseInt(strings.TrimSpace(m.read(file)), 10, 64)
	return n, err == nil
}

// readTable reads lines that begin with a name and a number.
func (m Machine) readTable(file string) map[string]int64 {
	table := map[string]int64{}
	for line := range strings.Lines(m.read(file)) {
		var name string
		var n int64
		if _, err := fmt.Sscan(line, &name, &n); err == nil {
			table[name] = n
		}
	}
	return table
}
