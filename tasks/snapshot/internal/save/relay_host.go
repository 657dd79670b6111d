//go:build !companion

package save

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/tasks/internal/etcddb"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// relayOnHost sends one snapshot to whoever has the ticket.
func relayOnHost(ctx context.Context, root onhost.Root, q relayRequest) (done struct{}, err error) {
	line, err := q.accept(ctx)
	if err != nil {
		return done, err
	}
	defer line.Close()
	if err := q.Source.readFiles(root); err != nil {
		return done, err
	}
	c, err := q.Source.connect(ctx, q.Source.dialFromHost)
	if err != nil {
		return done, explainRefusal(err)
	}
	defer c.Close()
	next, err := requestSnapshot(c)(ctx)
	if err != nil {
		return done, explainRefusal(err)
	}
	block, left, err := next()
	if err != nil {
		return done, explainRefusal(err)
	}
	size := int64(len(block)) + left + etcddb.SumSize // etcd does not count the checksum
	if err := binary.Write(line, binary.BigEndian, size); err != nil {
		return done, err
	}
	packed, err := zstd.NewWriter(line, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(relayWindow),
		zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(2)) // the snapshot has a checksum of its own
	for err == nil {
		if _, err = packed.Write(block); err == nil {
			block, _, err = next()
		}
	}
	if !errors.Is(err, io.EOF) {
		return done, err
	}
	return done, packed.Close()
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
