package heavy

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// ErrNoRoom says that a temporary snapshot was not received. It leaves half of the space, since a member may use that disk.
var ErrNoRoom = errors.New("the snapshot would take more than half of the free space in TMPDIR; free up space there, or set TMPDIR to another directory")

// scratchPatience is how long a member may send nothing.
const scratchPatience = time.Minute

// snapshotTimeout is for a large database. A member that sends nothing is noticed earlier.
const snapshotTimeout = 2 * time.Hour

// ReadDatabase receives a member's snapshot into a temporary file, and checks it as dbrows.Database.Check does. It is for
// a reader of the values; see also Examine.
func (c Cluster) ReadDatabase(ctx context.Context, m world.Member, visit func(dbrows.Row) error) (dbrows.Report, error) {
	f, err := keyset.CreateScratch()
	if err != nil {
		return dbrows.Report{}, engine.Tag(err, ErrNoRoom)
	}
	defer f.Close()                     // it has no name, so this frees its space
	if m.Quota == 0 && m.InUse > Tiny { // a tiny snapshot takes only a moment
		m.Quota = c.ReadLoad(ctx, m).Quota
	}
	var received int64
	err = c.Send(ctx, m.Endpoint, snapshotTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		received, err = ReceiveScratch(c.AddLogin(ctx, cc), cc, m.Quota, f, c.reportReading(m))
		return err
	})
	if err != nil {
		return dbrows.Report{}, err
	}
	sums, err := dbrows.ComputeSums(ctx, f, received)
	if err != nil {
		return dbrows.Report{}, err
	}
	if sums.Stated == "" || sums.Pages != sums.Stated {
		return dbrows.Report{}, dbrows.ErrTransfer
	}
	db, err := dbrows.Open(f, received, "the snapshot")
	if err != nil {
		return dbrows.Report{}, err
	}
	return db.Check(ctx, io.Discard, visit)
}

// ReceiveScratch replaces the content of a temporary file by the snapshot of a member. See WithinQuota.
func ReceiveScratch(ctx context.Context, cc *grpc.ClientConn, quota int64, f *os.File, report Progress) (received int64, err error) {
	// Nobody needs the file on disk. But the kernel would write it in bursts, which delay the WAL of a member on that disk.
	stopSyncing := onhost.KeepSyncing(f.Sync)
	defer func() { err = cmp.Or(err, stopSyncing()) }()
	err = WithinQuota(ctx, cc, quota, report, func(ctx context.Context, p Permit, report Progress) (err error) {
		received, err = receiveInto(ctx, p, cc, f, report)
		return err
	})
	return received, err
}

func receiveInto(ctx context.Context, p Permit, cc *grpc.ClientConn, f *os.File, report Progress) (received int64, err error) {
	if err := f.Truncate(0); err != nil {
		return 0, err
	}
	room, total := measureRoom(f), int64(0)
	err = p.Read(ctx, cc, func(done, all int64) {
		total = all
		report(done, all)
	}, func(snapshot io.Reader) error {
		out := io.NewOffsetWriter(f, 0)
		if received, err = io.CopyN(out, snapshot, 1); err != nil { // the first block says how long the snapshot is
			return err
		}
		if total > room {
			return ErrNoRoom
		}
		rest, err := io.Copy(out, snapshot)
		received += rest
		return err
	})
	return received, err
}

// limitedScratch is a temporary file that leaves half of the free space, and that is written to its disk evenly.
type limitedScratch struct {
	*os.File
	room        int64
	stopSyncing func() error
}

func openScratch() (*limitedScratch, error) {
	f, err := keyset.CreateScratch()
	if err != nil {
		return nil, engine.Tag(err, ErrNoRoom)
	}
	return &limitedScratch{File: f, room: measureRoom(f), stopSyncing: onhost.KeepSyncing(f.Sync)}, nil
}

func (s *limitedScratch) WriteAt(p []byte, at int64) (int, error) {
	if at+int64(len(p)) > s.room {
		return 0, ErrNoRoom
	}
	return s.File.WriteAt(p, at)
}

// close frees the space, since the file has no name. Nobody needs its content on disk.
func (s *limitedScratch) close() { _, _ = s.stopSyncing(), s.Close() }

func canCreateScratch() bool {
	f, err := keyset.CreateScratch()
	return err == nil && f.Close() == nil
}

// measureRoom returns half of the free space beside a file.
func measureRoom(f *os.File) int64 {
	var disk syscall.Statfs_t
	_ = syscall.Fstatfs(int(f.Fd()), &disk) // after an error, there is no room
	return int64(disk.Bavail) * int64(disk.Bsize) / 2
}
