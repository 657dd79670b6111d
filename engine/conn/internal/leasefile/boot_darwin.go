package leasefile

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// machineDir is the folder of the line for root.
const machineDir = "/var/run/etcdplay"

// bootAndUptime returns an ID of the machine's boot, and the seconds since then.
func bootAndUptime() (boot, uptime string, err error) {
	if boot, err = unix.Sysctl("kern.bootsessionuuid"); err != nil {
		return "", "", err
	}
	began, err := unix.SysctlTimeval("kern.boottime")
	if err != nil {
		return "", "", err
	}
	return boot, fmt.Sprintf("%.2f", time.Since(time.Unix(began.Unix())).Seconds()), nil
}
