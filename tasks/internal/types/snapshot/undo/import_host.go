//go:build !companion

package undo

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
)

// importOldData takes etcd's own steps for a snapshot from the leader. After a crash, etcd therefore starts either with
// the former data or with the new data, and each step may be repeated.
func importOldData(_ context.Context, root onhost.Root, q rebuildRequest) (done struct{}, err error) {
	snapDir := root.Path(path.Join(q.Old.Member, "snap"))
	database := filepath.Join(snapDir, "db")
	head, s, err := readRaftFile(root.Path(q.Raft))
	if err != nil {
		return done, err
	}
	if head.RaiseTo != q.RaiseTo {
		return done, fmt.Errorf("%s is of another attempt", q.Raft)
	}
	lock, err := scratch.Take(root.Path(q.Raft)) // an attempt outlives a killed etcdplay
	if err != nil {
		return done, fmt.Errorf("an earlier attempt still runs: %w", err)
	}
	defer lock.Close() // nothing was written
	source, err := os.Open(root.Path(q.Database))
	if err != nil {
		return done, err
	}
	defer source.Close() // nothing was written
	former, err := os.Stat(database)
	if err != nil {
		return done, err
	}
	if err := os.Link(database, root.Path(q.Old.Kept)); err != nil && !errors.Is(err, fs.ErrExist) {
		return done, err
	}
	if err := journal.SyncDir(filepath.Dir(root.Path(q.Old.Kept))); err != nil {
		return done, err
	}
	if err := (owner.Workplace{Dir: snapDir, User: q.User}).Enter(); err != nil {
		return done, err
	}
	ids := former.Sys().(*syscall.Stat_t)
	received := rawformat.ReceivedFile(snapDir, s.GetMetadata().GetIndex())
	err = writeByWayOf(root.Path(q.Staging), received, former.Mode().Perm(), func(f *os.File) error {
		return errors.Join(copyChecked(f, source, head.SHA256), f.Chown(int(ids.Uid), int(ids.Gid)))
	})
	if err != nil {
		return done, err
	}
	if err := renewal.AppendSnapshot(snapDir, root.Path(q.Old.WAL), s); err != nil {
		return done, err
	}
	if err := giveFiles(int(ids.Uid), int(ids.Gid), snapDir, root.Path(q.Old.WAL)); err != nil {
		return done, err
	}
	return done, localdisk.RenameDurably(received, database)
}

// writeByWayOf is journal.ReplaceFileWith for a temporary file whose name is known beforehand.
func writeByWayOf(partial, file string, mode fs.FileMode, write func(*os.File) error) error {
	if err := removeIfExists(partial); err != nil {
		return err
	}
	f, err := os.OpenFile(partial, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	defer os.Remove(partial) // it is there only after an error
	if err := cmp.Or(write(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return localdisk.RenameDurably(partial, file)
}

func readRaftFile(file string) (head exportHead, s *raftpb.Snapshot, err error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return head, nil, err
	}
	line, rest, _ := bytes.Cut(content, []byte("\n"))
	s = &raftpb.Snapshot{}
	if err := errors.Join(json.Unmarshal(line, &head), proto.Unmarshal(rest, s)); err != nil {
		return head, nil, fmt.Errorf("%s is damaged: %w", file, err)
	}
	return head, s, nil
}

// copyChecked proves that all hosts get the same database.
func copyChecked(to io.Writer, from *os.File, wanted string) error {
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(to, sum), from); err != nil {
		return err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != wanted {
		return fmt.Errorf("%s has the SHA-256 %s, not %s", from.Name(), got, wanted)
	}
	return nil
}

// giveFiles gives root's files in some directories to the member's owner. That matters only if a container runs etcd as a
// user whom the host does not know.
func giveFiles(user, group int, dirs ...string) error {
	for _, dir := range dirs {
		files, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		for _, f := range files {
			info, err := f.Info()
			if err == nil && info.Sys().(*syscall.Stat_t).Uid == 0 && os.Geteuid() == 0 {
				err = os.Lchown(filepath.Join(dir, f.Name()), user, group)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
