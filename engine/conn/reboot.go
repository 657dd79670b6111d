package conn

import "slices"

// BootIDFile has the ID that Linux gives to each boot.
const BootIDFile = "/proc/sys/kernel/random/boot_id"

// RebootMark is a file that exists from the request for a reboot until the next boot.
const RebootMark = "/run/etcdplay-reboot"

// rebootScript keeps the mark if a signal has ended systemctl: the shutdown may have sent it. Without the
// variable, /run/nextroot would make it a soft reboot, which keeps the kernel and the boot ID.
const rebootScript = `read -r now <` + BootIDFile + ` || exit
[ "$now" = "$1" ] || exit 0
: >` + RebootMark + `
SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT=1 systemctl reboot
s=$?
[ $s = 0 ] || [ $s -gt 128 ] || rm -f ` + RebootMark + `
exit $s`

// RebootCommand returns the command that reboots a host if it is still in the boot with this ID. So the
// host reboots once, however often the command is sent. A sandbox does not run it, but boots its host anew.
func RebootCommand(bootID string) Command {
	return Command{Argv: []string{"/bin/sh", "-c", rebootScript, "reboot", bootID}}
}

// EndsBoot returns the ID that a RebootCommand was made with; ok is false for any other command.
func (c Command) EndsBoot() (bootID string, ok bool) {
	if len(c.Argv) == 0 {
		return "", false
	}
	bootID = c.Argv[len(c.Argv)-1]
	return bootID, slices.Equal(c.Argv, RebootCommand(bootID).Argv)
}
