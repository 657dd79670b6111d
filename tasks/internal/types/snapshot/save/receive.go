package save

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
)

// saveRequest is the request of the verb snapshot-save. The answer is the Record.
type saveRequest struct {
	Source    direct.Source   `json:"source"`
	Path      string          `json:"path"`
	Run       string          `json:"run"`
	V2Keys    int             `json:"v2_keys,omitempty"` // for the record
	Workplace owner.Workplace `json:"workplace,omitzero"`
	// Patience is how long the member may send nothing; zero means any time.
	Patience time.Duration `json:"patience,omitempty"`
	// LineTrial is the time after which a slow transfer begins again, compressed; zero means never.
	LineTrial time.Duration `json:"-"`
	// Quota is the member's, in bytes; zero if it is not known.
	Quota int64 `json:"quota,omitempty"`
	// Relay gets the snapshot through the member's host, compressed; nil if there is no such way.
	Relay func(context.Context, relayOrder) (heavy.Stream, error) `json:"-"`
}

// partPath is the name of the incomplete file, which is unique to the run.
func (q saveRequest) partPath() string { return q.Path + ".etcdplay." + q.Run + ".part" }

// pagesRequest is the request of the verb snapshot-pages: to read the database in File,
// whose checksum was verified. Path is its name in errors.
type pagesRequest struct {
	File string `json:"file"`
	Path string `json:"path"`
}

// readPagesApart is readPages in a separate process.
func readPagesApart(ctx context.Context, q pagesRequest) (c dbcheck.Contents, err error) {
	err = onhost.Here(ctx, "snapshot-pages", q, &c)
	return c, snapfile.AsDamaged(q.Path, err)
}

// saveSnapshot streams a snapshot of one member to a file. The file gets the name q.Path
// only when it is complete and on disk, its checksum and all pages are verified, and its
// record is written.
func saveSnapshot(ctx context.Context, root onhost.Root, q saveRequest, dial func(ctx context.Context, addr string) (net.Conn, error),
	progress func(done, total int64), check func(context.Context, pagesRequest) (dbcheck.Contents, error),
) (r snaprecord.Record, err error) {
	c, err := q.Source.Connect(ctx, dial)
	if err != nil {
		return r, fmt.Errorf("%s: %w", q.Source.Endpoint, q.Source.ExplainNoLeader(ctx, dial, direct.ExplainRefusal(err)))
	}
	defer c.Close()
	asked, cancel := context.WithTimeout(ctx, direct.LoginTimeout)
	defer cancel()
	st, err := q.Source.ReadStatus(asked, c)
	if err != nil {
		return r, fmt.Errorf("%s: %w", q.Source.Endpoint, direct.ExplainRefusal(err))
	}
	r = snaprecord.Record{
		Format: snaprecord.Format, Run: q.Run, Path: q.Path, Endpoint: q.Source.Endpoint, Server: st.Version, TakenAt: time.Now().UTC(),
		ClusterID: fmt.Sprintf("%x", st.Header.ClusterId), MemberID: fmt.Sprintf("%x", st.Header.MemberId), V2Keys: q.V2Keys,
	}
	part, final := root.Path(q.partPath()), root.Path(q.Path)
	defer os.Remove(part) // after success it no longer exists
	t := transfer{saveRequest: q, client: c, file: part, progress: progress, size: st.DbSize}
	t.needsRelay = heavy.NeedsRelay(q.Source.Endpoint, (*pb.StatusResponse)(st), q.Quota)
	if r.Contents, err = t.receiveFastest(ctx); err != nil {
		err = direct.ExplainRefusal(err)
		if direct.IsLoginRefused(err) {
			err = q.Source.ExplainNoLeader(ctx, dial, err)
		}
		return r, fmt.Errorf("%s: %w", q.Source.Endpoint, err)
	}
	got := r.Contents
	if r.Contents, err = check(ctx, pagesRequest{File: part, Path: q.Path}); err != nil {
		return r, err
	}
	r.Size, r.SHA256, r.Sum = got.Size, got.SHA256, got.Sum
	return r, install(r, part, final)
}

// openSnapshot begins the transfer of a snapshot, which ends with ctx.
type openSnapshot func(context.Context) (heavy.Stream, error)

// receiveSnapshot writes the member's snapshot to a new file, verifies the checksum and
// syncs the file to disk.
func receiveSnapshot(ctx context.Context, open openSnapshot, path string, patience time.Duration, progress heavy.Progress) (got dbcheck.Contents, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return got, err
	}
	stopSyncing := onhost.KeepSyncing(f.Sync)
	defer func() { err = cmp.Or(err, stopSyncing(), f.Close()) }()
	received := func() {}
	if patience > 0 {
		timer := time.AfterFunc(patience, func() { cancel(fmt.Errorf("the member has sent nothing for %s", patience)) })
		defer timer.Stop()
		received = func() { timer.Reset(patience) }
	}
	next, err := open(ctx)
	if err != nil {
		return got, err
	}
	sum := newChecksummer()
	defer sum.finish()
	for {
		b, left, err := next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return got, cmp.Or(context.Cause(ctx), err)
		}
		received()
		if got.Size == 0 {
			if err := localdisk.CheckSpace(path, int64(len(b))+left); err != nil {
				return got, err
			}
		}
		if _, err := f.Write(b); err != nil {
			return got, err
		}
		got.Size += int64(len(b))
		sum.next <- b
		progress(got.Size, got.Size+left)
	}
	sums := sum.finish()
	got.SHA256, got.Sum = sums.File, sums.Stated
	if sums.Stated == "" {
		return got, dbcheck.Refuse(dbcheck.CodeHash, "the snapshot was damaged during the transfer: its %d bytes do not end with a checksum", got.Size)
	}
	if sums.Pages != sums.Stated {
		return got, dbcheck.Refuse(dbcheck.CodeHash, "the snapshot was damaged during the transfer: %d bytes with sha256 %s, but the checksum at the end is %s", got.Size, sums.Pages, sums.Stated)
	}
	return got, f.Sync()
}

// checksummer computes the checksums of a stream in a goroutine of its own.
type checksummer struct {
	next  chan []byte
	done  chan struct{}
	close func()
	sums  dbrows.Sums
}

func newChecksummer() *checksummer {
	s := &checksummer{next: make(chan []byte, 64), done: make(chan struct{})}
	s.close = sync.OnceFunc(func() { close(s.next) })
	go func() {
		defer close(s.done)
		h := dbrows.NewHasher()
		for b := range s.next {
			h.Add(b)
		}
		s.sums = h.Finish()
	}()
	return s
}

// finish waits for the sums. Nothing may be sent to next afterwards. It may be called again.
func (s *checksummer) finish() dbrows.Sums {
	s.close()
	<-s.done
	return s.sums
}

// install writes the record, then gives the file its final name. It never overwrites a
// file. So a file with the final name is always complete and has a record.
func install(r snaprecord.Record, part, final string) error {
	record := snaprecord.Path(final)
	if old, err := os.ReadFile(record); err == nil {
		var was snaprecord.Record
		if json.Unmarshal(old, &was) != nil || was.Run != r.Run {
			return fmt.Errorf("%s already exists, from another run", snaprecord.Path(r.Path))
		}
		if _, err := os.Lstat(final); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s already exists", r.Path)
		}
		if err := os.Remove(record); err != nil { // from an attempt that was interrupted here
			return err
		}
	}
	if err := localdisk.WriteDurably(record, r); err != nil {
		return err
	}
	if err := nameFile(part, final); err != nil {
		_ = os.Remove(record) // the error of the link is reported instead
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s already exists; existing files are never overwritten", r.Path)
		}
		return err
	}
	if err := os.Remove(part); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return journal.SyncDir(filepath.Dir(final))
}

// nameFile gives the file its final name unless that name exists. Without hard links it tests and then renames.
// No other run gets in between, because only one run can create the record.
func nameFile(part, final string) error {
	err := os.Link(part, final)
	if err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, err := os.Lstat(final); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fs.ErrExist)
	}
	return os.Rename(part, final)
}
