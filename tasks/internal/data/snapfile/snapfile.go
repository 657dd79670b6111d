// Package snapfile lets a task work on a snapshot file, whether that is on the task's host or on this machine. It runs
// the verbs that read the file, reports their progress, and remembers which files were verified. It must not know task
// types.
package snapfile

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// Ask runs a verb that reads the snapshot at path, on the task's host or this machine.
func Ask(ctx context.Context, l engine.Look, path, verb string, q, a any) error {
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
	return AsDamaged(path, err)
}

// AsDamaged converts the error of a reader that has crashed: the file at path is damaged.
func AsDamaged(path string, err error) error {
	if said, ok := errors.AsType[*onhost.Error](err); ok && said.Code == onhost.Crashed {
		return dbcheck.Refuse(dbcheck.CodeCorrupt, "%s is damaged: the process that read its pages crashed (%s)", path, said.Text)
	}
	return err
}

// DefiniteIfAnswered makes the error of a verb definite: the verb has ended, and has undone
// its changes.
func DefiniteIfAnswered(err error) error {
	if _, ok := errors.AsType[*onhost.Error](err); ok {
		return engine.Definite(err)
	}
	return err
}

// Stat reads the state of a path on the task's host, or on this machine.
func Stat(ctx context.Context, l engine.Look, p string) (pathstate.State, error) {
	if l.Host != nil {
		return pathstate.Stat(ctx, l.Host, p)
	}
	i, err := os.Lstat(p)
	if errors.Is(err, fs.ErrNotExist) {
		return pathstate.State{Looked: true}, nil
	}
	if err != nil {
		return pathstate.State{}, err
	}
	return pathstate.State{Looked: true, Exists: true, Mode: i.Mode(), Size: i.Size()}, nil
}

// Read reads a small file, such as a record, on the task's host or on this machine.
func Read(ctx context.Context, l engine.Look, p string) ([]byte, error) {
	if l.Host != nil {
		return l.Host.ReadFile(ctx, p)
	}
	return os.ReadFile(p)
}

// StatusRequest is the request of the verb snapshot-status.
type StatusRequest struct {
	Path     string `json:"path"`
	Unhashed bool   `json:"unhashed"`

	Checked *dbcheck.Contents `json:"checked,omitempty"` // if the file still has this SHA-256, its pages are not checked again
	Sums    *dbrows.Sums      `json:"sums,omitempty"`    // if this command has computed them, and the file is unchanged

	HasGoodPages bool `json:"has_good_pages,omitempty"` // see NoteGoodPages
}

// FindWorkplace returns the directory of a snapshot that is beside the data directory, where a restore keeps its copy.
// A snapshot elsewhere is the operator's, and is never given to etcd's user.
func FindWorkplace(c engine.Cluster, snapshot string) owner.Workplace {
	if !strings.HasPrefix(snapshot, c.DataDir+".") {
		return owner.Workplace{}
	}
	return owner.Workplace{Dir: filepath.Dir(snapshot), User: c.User}
}
