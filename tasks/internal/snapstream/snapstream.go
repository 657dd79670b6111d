// Package snapstream receives a member's snapshot for a reader that keeps nothing of it. It must not know how the member
// is chosen, nor the format of the file.
package snapstream

import (
	"context"
	"io"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// patience is how long a member may send nothing.
const patience = time.Minute

// Receive replaces the content of a file by a member's snapshot.
func Receive(ctx context.Context, cc *grpc.ClientConn, f *os.File, progress func(done, total int64)) error {
	if err := f.Truncate(0); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(patience, cancel)
	defer silence.Stop()
	stream, err := pb.NewMaintenanceClient(cc).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return err
	}
	for size := int64(0); ; {
		part, err := stream.Recv()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		silence.Reset(patience)
		if _, err := f.WriteAt(part.Blob, size); err != nil {
			return err
		}
		size += int64(len(part.Blob))
		progress(size, size+int64(part.RemainingBytes))
	}
}
