// Package snapshot has the task types that save, check, test and restore snapshots of
// etcd, and those that find out what a failed cluster has left. It knows the steps of a restore.
// Files are processed on their own host, by verbs (see tasks/onhost), and read by internal/dbfile and
// internal/datadir. It must not know how a host is reached, nor when a restore is needed.
// Begin reading at Save, and then Restore.
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/pathstate"
	"github.com/etcdplay/etcdplay/tasks/onhost"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/dbfile"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		DataDir(), Installed(), Member(), Remains(), Restore(), Save(), Status(), Survivor(), Swap(), Trial(),
		pointType(), undoCheckType(), undoType(),
	}
}

// defaultTimeout is the timeout of most types here, enough for a snapshot of several GiB
// on a slow disk.
const defaultTimeout = 30 * time.Minute

// askVerb runs a verb that reads the snapshot at path, on the task's host or this machine.
func askVerb(ctx context.Context, l engine.Look, path, verb string, q, a any) error {
	err := func() error {
		if l.Host == nil {
			return onhost.Here(ctx, verb, q, a)
		}
		t, err := onhost.Find(ctx, l.Host)
		if err != nil {
			return err
		}
		return t.Ask(ctx, l.Host, verb, q, a)
	}()
	return asDamaged(path, err)
}

// asDamaged converts the error of a reader that has crashed: the file at path is damaged.
func asDamaged(path string, err error) error {
	if said, ok := errors.AsType[*onhost.Error](err); ok && said.Code == onhost.Crashed {
		return dbfile.Refuse(dbfile.CodeCorrupt, "%s is damaged: the process that read its pages crashed (%s)", path, said.Text)
	}
	return err
}

// definiteIfAnswered makes the error of a verb definite: the verb has ended, and has undone
// its changes.
func definiteIfAnswered(err error) error {
	if _, ok := errors.AsType[*onhost.Error](err); ok {
		return engine.Definite(err)
	}
	return err
}

type pathState = pathstate.State

// statPath reads the state of a path. A missing path is a state, not an error.
func statPath(ctx context.Context, r conn.Reader, path string) (pathState, error) {
	all, err := statPaths(ctx, r, path)
	if err != nil {
		return pathState{}, err
	}
	return all[0], nil
}

// statPaths reads the states of several paths in one round trip.
func statPaths(ctx context.Context, r conn.Reader, paths ...string) ([]pathState, error) {
	return pathstate.Read(ctx, r, pathStateOf, paths...)
}

func pathStateOf(i conn.Info, err error) (pathState, error) {
	if errors.Is(err, syscall.ENOTDIR) {
		err = fs.ErrNotExist
	}
	return pathstate.Of(i, err)
}

// checkServerFits refuses a snapshot that a server of this version would not accept.
// snapshot is "" before etcd 3.6, which every server accepts; server is "" if unknown.
func checkServerFits(snapshot, server string) error {
	if snapshot == "" || server == "" {
		return nil
	}
	needed := releases.Minor(snapshot)
	if needed == "" || releases.Minor(server) == "" {
		return dbfile.Refuse(dbfile.CodeVersion, "the snapshot's version %q cannot be compared with the server's version %q. "+
			"Check what `etcdutl snapshot status` and `etcd --version` print", snapshot, server)
	}
	if releases.IsBefore(server, needed) {
		return dbfile.Refuse(dbfile.CodeVersion, "the snapshot is from etcd %s, which the server %s does not accept. "+
			"Restore it with etcd %s or later, or use a snapshot from before the upgrade to that version, or from after a downgrade", needed, server, needed)
	}
	return nil
}

// checkVersion refuses a server_version that is not a version.
func checkVersion(v *string) error {
	if v != nil && releases.Numbers(*v) == nil {
		return &engine.ArgError{Arg: "server_version", Text: fmt.Sprintf("%q is not a version of etcd. Write for example \"3.6\" or \"3.5.21\".", *v)}
	}
	return nil
}
