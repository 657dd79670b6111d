package heavy

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// This file sums up the snapshot of one member as it arrives: on the member's host, or else on this machine.

// Little is the size in bytes up to which a snapshot is downloaded. That is faster than sending this program to its host.
const Little = 32 << 20

// Hosts is the way to the hosts of the members.
type Hosts interface {
	// Check returns why a member's host cannot compute a digest, as far as that shows at once.
	Check(context.Context, world.Member) error
	// ReadDigest calls the function of that name on the member's host.
	ReadDigest(context.Context, world.Member, DigestRequest) (*dbrows.Digest, error)
}

// Saved is a snapshot on this machine that the command has just taken. A comparison reads it instead of its member.
type Saved struct {
	MemberID, Path string
	Revision       int64
}

func (s *Saved) readDigest(ctx context.Context) (*dbrows.Digest, error) {
	snapshot, err := os.Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close() // nothing was written
	return digestStream(ctx, s.Revision, func(consume func(io.Reader) error) error { return consume(snapshot) })
}

// DigestRequest may be sent to a process on a host.
type DigestRequest struct {
	Revision int64 `json:"revision"`
	Quota    int64 `json:"quota"` // see WithinQuota
}

// ReadDigest sums up a snapshot of the member that cc leads to.
func ReadDigest(ctx context.Context, cc *grpc.ClientConn, q DigestRequest, report Progress) (*dbrows.Digest, error) {
	return digestStream(ctx, q.Revision, func(consume func(io.Reader) error) error {
		return WithinQuota(ctx, cc, q.Quota, report, func(ctx context.Context, p Permit, report Progress) error {
			return p.Read(ctx, cc, report, consume)
		})
	})
}

// digestStream sums up the last snapshot that read hands over. It keeps only keys and checksums, in a file without a name.
func digestStream(ctx context.Context, revision int64, read func(consume func(io.Reader) error) error) (*dbrows.Digest, error) {
	scratch, err := openScratch()
	if err != nil {
		return nil, err
	}
	defer scratch.close()
	var condensed *dbrows.Condensed
	err = read(func(snapshot io.Reader) (err error) {
		condensed, err = dbrows.Condense(snapshot, scratch)
		return err
	})
	if errors.As(err, new(*fs.PathError)) {
		return nil, engine.Tag(err, ErrNoRoom)
	}
	if err != nil {
		return nil, err
	}
	return condensed.Digest(ctx, revision)
}

// Examine checks a member's database, as dbrows.Database.Check does.
func (c Cluster) Examine(ctx context.Context, m world.Member) (*dbrows.Digest, error) {
	return c.readDigest(ctx, m, 0, c.downloadAlone(m))
}

// download runs the transfer of a snapshot to this machine.
type download func(ctx context.Context, transfer func(context.Context, Progress) error) error

func (c Cluster) downloadAlone(m world.Member) download {
	return func(ctx context.Context, transfer func(context.Context, Progress) error) error {
		return transfer(ctx, c.reportReading(m))
	}
}

func (c Cluster) reportReading(m world.Member) Progress {
	return func(done, total int64) {
		if total >= progress.Large {
			c.say("reading the database of %s: %s of %s", m.Label(), size.Format(done), size.Format(total))
		}
	}
}

// readDigest downloads the snapshot if the host has failed, unless that would only be slower.
func (c Cluster) readDigest(ctx context.Context, m world.Member, revision int64, here download) (d *dbrows.Digest, err error) {
	q := DigestRequest{Revision: revision, Quota: m.Quota}
	if q.Quota == 0 && m.InUse > Tiny { // a tiny snapshot takes only a moment
		q.Quota = c.ReadLoad(ctx, m).Quota
	}
	if c.prefersHost(m) {
		d, err = c.Hosts.ReadDigest(ctx, m, q)
		if err == nil || ctx.Err() != nil || errors.Is(err, ErrQuota) {
			return d, err
		}
		c.say("downloading the snapshot of %s, because its host cannot read it: %s", m.Label(), prose.OneLine(err.Error()))
	}
	err = here(ctx, func(ctx context.Context, report Progress) error {
		return c.Send(ctx, m.Endpoint, snapshotTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
			d, err = ReadDigest(c.AddLogin(ctx, cc), cc, q, report)
			return err
		})
	})
	return d, err
}

func (c Cluster) prefersHost(m world.Member) bool { return c.Hosts != nil && HasLarge(m) }

// Read opens the transfer, and gives it to consume. It ends if the member sends nothing for a minute.
func (p Permit) Read(ctx context.Context, cc *grpc.ClientConn, report Progress, consume func(snapshot io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(scratchPatience, cancel)
	defer silence.Stop()
	next, err := p.Open(ctx, cc)
	if err != nil {
		return err
	}
	var received int64
	return consume(&blockReader{next: func() ([]byte, error) {
		block, left, err := next()
		if err == nil {
			silence.Reset(scratchPatience)
			received += int64(len(block))
			report(received, received+left)
		}
		return block, err
	}})
}

type blockReader struct {
	next func() ([]byte, error)
	rest []byte
	err  error
}

func (r *blockReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 && r.err == nil {
		r.rest, r.err = r.next()
	}
	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
