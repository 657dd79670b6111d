package program

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// outlivesKill reports whether a process would survive the kill of a process group: a member that runs as another user,
// or a member's child in another group, as timeout(1) starts one. Call it before the kill, which orphans such children.
// Without /proc, it finds none.
func outlivesKill(group int) bool {
	processes := listProcesses()
	for pid, p := range processes {
		hasLeft := p.group != group && processes[p.parent].group == group
		isProtected := p.group == group && errors.Is(syscall.Kill(pid, 0), syscall.EPERM)
		if hasLeft || isProtected {
			return true
		}
	}
	return false
}

type process struct{ parent, group int }

// listProcesses returns the live processes by their IDs.
func listProcesses() map[int]process {
	processes := map[int]process{}
	entries, _ := os.ReadDir("/proc") // macOS has none
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat") // empty if the process has ended
		afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
		var state string
		var p process
		_, err = fmt.Sscan(string(afterName), &state, &p.parent, &p.group)
		if err == nil && state != "Z" {
			processes[pid] = p
		}
	}
	return processes
}
