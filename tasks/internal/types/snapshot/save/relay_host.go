//go:build !companion

package save

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"

	"github.com/klauspost/compress/zstd"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// relayOnHost sends one snapshot to whoever has the ticket.
func relayOnHost(ctx context.Context, root onhost.Root, q relayRequest) (done struct{}, err error) {
	line, err := q.accept(ctx)
	if err != nil {
		return done, err
	}
	defer line.Close()
	if err := q.Source.ReadFiles(root); err != nil {
		return done, err
	}
	c, err := q.Source.Connect(ctx, q.Source.DialFromHost)
	if err != nil {
		return done, direct.ExplainRefusal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if q.StoresFirst {
		return done, direct.ExplainRefusal(storeAndSend(ctx, c.ActiveConnection(), q.Quota, line))
	}
	next, err := q.Permit.Open(ctx, c.ActiveConnection())
	if err != nil {
		return done, direct.ExplainRefusal(err)
	}
	first, left, err := next()
	if err != nil {
		return done, direct.ExplainRefusal(err)
	}
	size := int64(len(first)) + left + dbrows.SumSize // etcd does not count the checksum
	return done, sendPacked(line, size, func(packed io.Writer) error {
		for block := first; err == nil; block, _, err = next() {
			if _, err := packed.Write(block); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	})
}

// storeAndSend receives the whole snapshot before it sends any of it.
func storeAndSend(ctx context.Context, cc *grpc.ClientConn, quota int64, line io.Writer) error {
	f, err := keyset.CreateScratch()
	if err != nil {
		return err
	}
	defer f.Close() // it has no name, so this frees its space
	size, err := heavy.ReceiveScratch(ctx, cc, quota, f, func(int64, int64) {})
	if err != nil {
		return err
	}
	return sendPacked(line, size, func(packed io.Writer) error {
		_, err := io.Copy(packed, io.NewSectionReader(f, 0, size))
		return err
	})
}

// sendPacked sends the size of a snapshot, and then compresses what write writes.
func sendPacked(line io.Writer, size int64, write func(packed io.Writer) error) error {
	if err := binary.Write(line, binary.BigEndian, size); err != nil {
		return err
	}
	packed, err := zstd.NewWriter(line, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(relayWindow),
		zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(2)) // the snapshot has a checksum of its own
	if err != nil {
		return err
	}
	if err := write(packed); err != nil {
		return err
	}
	return packed.Close()
}

// accept returns the first connection that has the ticket.
func (q relayRequest) accept(ctx context.Context) (net.Conn, error) {
	listener, err := net.Listen("tcp", q.Address)
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, 2*relayPatience)
	defer cancel()
	context.AfterFunc(waiting, func() { _ = listener.Close() }) // this also ends Accept
	for {
		line, err := listener.Accept()
		if err != nil {
			return nil, err
		}
		if _, err := io.WriteString(line, q.Greeting); err == nil && expectWord(line, q.Ticket) == nil {
			return line, nil
		}
		_ = line.Close() // it is a stranger's
	}
}
