package snapfile

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// WALSpace is what a restored data directory needs in addition to the database, in bytes: a
// segment of the write-ahead log (64 MB), and a little more.
const WALSpace = 80 << 20

// CheckServerFits refuses a snapshot that a server of this version would not accept.
// snapshot is "" before etcd 3.6, which every server accepts; server is "" if unknown.
func CheckServerFits(snapshot, server string) error {
	if snapshot == "" || server == "" {
		return nil
	}
	needed := releases.Minor(snapshot)
	if needed == "" || releases.Minor(server) == "" {
		return dbcheck.Refuse(dbcheck.CodeVersion, "the snapshot's version %q cannot be compared with the server's version %q. "+
			"Check what `etcdutl snapshot status` and `etcd --version` print", snapshot, server)
	}
	if releases.IsBefore(server, needed) {
		return dbcheck.Refuse(dbcheck.CodeVersion, "the snapshot is from etcd %s, which the server %s does not accept. "+
			"Restore it with etcd %s or later, or use a snapshot from before the upgrade to that version, or from after a downgrade", needed, server, needed)
	}
	return nil
}

// CheckVersion refuses a server_version that is not a version.
func CheckVersion(v *string) error {
	if v != nil && releases.Numbers(*v) == nil {
		return &engine.ArgError{Arg: "server_version", Text: fmt.Sprintf("%q is not a version of etcd. Write for example \"3.6\" or \"3.5.21\".", *v)}
	}
	return nil
}
