package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// storageScript prints the file system's type, its device and the real path of each argument that exists. A sandbox often
// is in /tmp, and its reboot keeps its files.
const storageScript = `[ -z "$SANDBOX_ROOT" ] || exit 0
for dir; do
	[ -e "$dir" ] || continue
	echo "$(stat -fc %T "$dir") $(findmnt -rno SOURCE -T "$dir" | tail -n 1) $(readlink -f "$dir")"
done`

// WhyLostAtBoot says why a reboot of the host would delete the database or the WAL of a member, whether or not its etcd
// runs; "" if nothing shows that.
func WhyLostAtBoot(ctx context.Context, r conn.Reader, start etcdunit.Start, dataDir string) (string, error) {
	if dataDir == "" {
		return "", nil
	}
	dirs := FindDirs(start, dataDir)
	argv := []string{"sh", "-c", storageScript, "sh", dirs.SnapDir(), dirs.WAL}
	said, err := r.Query(ctx, conn.Command{Argv: argv, Brief: true, Unaffected: true})
	return describeVolatile(string(said.Stdout)), err
}

// describeVolatile takes the output of storageScript.
func describeVolatile(printed string) string {
	for line := range strings.SplitSeq(printed, "\n") {
		kind, rest, _ := strings.Cut(line, " ")
		device, dir, _ := strings.Cut(rest, " ")
		switch {
		case IsInMemory(kind, device):
			return fmt.Sprintf("%s is on a file system in memory (%s)", dir, kind)
		case strings.HasPrefix(dir, "/tmp/"):
			return dir + " is in /tmp, which many systems empty at boot"
		}
	}
	return ""
}

// IsInMemory reports whether a file system of this type, on this device, is empty after a reboot.
func IsInMemory(kind, device string) bool {
	isRAMDisk := strings.HasPrefix(device, "/dev/ram") || strings.HasPrefix(device, "/dev/zram")
	return kind == "tmpfs" || kind == "ramfs" || isRAMDisk
}
