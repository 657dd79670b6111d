// Package yield lets a process give way to the members of etcd on its machine. It knows what Linux says of memory and
// of cgroups, and needs no privileges. It must not know what the process does. Elsewhere than on Linux, nothing is known
// and nothing is changed.
package yield

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	// nice leaves a process about a tenth of a processor that a member wants too. With 19, it would get a seventieth, and
	// might not finish on a busy machine.
	nice = 10
	// firstToKill is the highest oom_score_adj.
	firstToKill = "1000"
)

// Begin lowers the priority of this process, and makes it the first that the kernel kills for memory. Its later threads and
// children inherit both, and it cannot be undone. What the system forbids is left out: the work matters more.
func Begin() {
	if f, err := os.OpenFile("/proc/self/oom_score_adj", os.O_WRONLY, 0); err == nil {
		_, _ = f.WriteString(firstToKill) // see above
		_ = f.Close()
	}
	// Linux has a priority for each thread. One that is started meanwhile may have the old one, so this repeats.
	seen := map[string]bool{}
	for foundNew := true; foundNew; {
		foundNew = false
		threads, _ := os.ReadDir("/proc/self/task") // see above
		for _, thread := range threads {
			if !seen[thread.Name()] {
				seen[thread.Name()], foundNew = true, true
				lowerPriority(thread.Name())
			}
		}
	}
}

// lowerPriority leaves a thread alone whose priority is lower already.
func lowerPriority(thread string) {
	id, err := strconv.Atoi(thread)
	if err != nil {
		return
	}
	inverted, err := unix.Getpriority(unix.PRIO_PROCESS, id) // the system call returns 20 minus the nice value
	if err == nil && 20-inverted < nice {
		_ = unix.Setpriority(unix.PRIO_PROCESS, id, nice) // see Begin
	}
}
