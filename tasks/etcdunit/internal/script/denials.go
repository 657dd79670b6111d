package script

import (
	"cmp"
	"fmt"
)

// denials are the first paths that a script reads and etcdplay may not read; "" if there is none.
// The script itself may be able to read these paths, so they do not count as missing.
type denials struct {
	used    string // the shell itself reads or tests this path, which may change any setting
	printed string // cat prints this file, so that only what depends on the output is unknown
}

func (d *denials) add(later denials) {
	d.used = cmp.Or(d.used, later.used)
	d.printed = cmp.Or(d.printed, later.printed)
}

// WhyDenied returns why missing permissions leave all settings unknown; "" if they do not.
func (d denials) WhyDenied() string { return describeDenial(d.used) }

// describeDenial returns "" for no path.
func describeDenial(path string) string {
	if path == "" {
		return ""
	}
	return fmt.Sprintf(`a start script uses %s, which the SSH user is not allowed to read without become = "sudo"`, path)
}
