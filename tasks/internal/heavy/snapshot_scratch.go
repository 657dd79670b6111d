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

	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// ErrNoRoom says that a temporary snapshot was not received. It leaves half of the space, since a member may use that disk.
var ErrNoRoom = errors.New("the snapshot would take more than half of the free space in TMPDIR")

// scratchPatience is how long a member may send nothing.
const scratchPatience = time.Minute

// ReceiveScratch replaces the content of a temporary file by the snapshot of a member. See WithinQuota.
func ReceiveScratch(ctx context.Context, cc *grpc.ClientConn, quota int64, f *os.File, report Progress) (size int64, err error) {
	// Nobody needs the file on disk. But the kernel would write it in bursts, which delay the WAL of a member on that disk.
	stopSyncing := onhost.KeepSyncing(f.Sync)
	defer func() { err = cmp.Or(err, stopSyncing()) }()
	err = WithinQuota(ctx, cc, quota, report, func(ctx context.Context, p Permit, report Progress) (err error) {
		size, err = receiveInto(ctx, p, cc, f, report)
		return err
	})
	return size, err
}

func receiveInto(ctx context.Context, p Permit, cc *grpc.ClientConn, f *os.File, report Progress) (size int64, err error) {
	if err := f.Truncate(0); err != nil {
		return 0, err
	}
	room := measureRoom(f)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(scratchPatience, cancel)
	defer silence.Stop()
	next, err := p.Open(ctx, cc)
	if err != nil {
		return 0, err
	}
	for {
		block, left, err := next()
		switch {
		case errors.Is(err, io.EOF):
			return size, nil
		case err != nil:
			return 0, err
		case size+int64(len(block))+left > room:
			return 0, ErrNoRoom
		}
		silence.Reset(scratchPatience)
		if _, err := f.WriteAt(block, size); err != nil {
			return 0, err
		}
		size += int64(len(block))
		report(size, size+left)
	}
}

// measureRoom returns half of the free space beside a file.
func measureRoom(f *os.File) int64 {
	var disk syscall.Statfs_t
	_ = syscall.Fstatfs(int(f.Fd()), &disk) // after an error, there is no room
	return int64(disk.Bavail) * int64(disk.Bsize) / 2
}
