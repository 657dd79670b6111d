package leasefile

import (
	"os"
	"strings"
)

// machineDir is the folder of the line for root.
const machineDir = "/run/etcdplay"

// bootAndUptime returns an ID of the machine's boot, and the seconds since then.
func bootAndUptime() (boot, uptime string, err error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", "", err
	}
	clock, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return "", "", err
	}
	return strings.TrimSpace(string(id)), strings.Fields(string(clock))[0], nil
}
