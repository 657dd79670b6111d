package heavy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A member keeps a transaction open while it sends a snapshot. Until that ends, each write takes new pages, and a
// database that reaches its quota stops the writes of the whole cluster until somebody disarms the alarm.
//
// So a transfer may use half of the room that the database has left. This process watches the member's size. Because the
// process may be stalled, the request also has a deadline. The first deadline assumes very busy clients. If the transfer
// needs longer, it has measured the true growth meanwhile, and begins again with a deadline that fits both.

const (
	fastestGrowth = 50e6                   // bytes a second; a write of a large value can copy its neighbours too
	shortestLimit = 400 * time.Millisecond // etcd commits ten times a second
	// shortestSample is how long a transfer must have been watched for its rates to count.
	shortestSample = 200 * time.Millisecond
	// margin is the factor by which a transfer may turn out slower than measured, and the growth faster.
	margin        = 2
	littleRoom    = 500e6 // bytes that busy clients fill within minutes
	transferTries = 5
	// statusTimeout is long, because the answer is queued behind the snapshot on a slow line.
	statusTimeout = 30 * time.Second

	// A quota that is not known is taken to be etcd's default. A database above that has at least the most that etcd advises.
	defaultQuota = 2 << 30
	advisedQuota = 8 << 30
)

// ErrQuota says that a snapshot was given up, because the member's database could have reached its quota meanwhile.
var ErrQuota = errors.New("the database could reach its quota during the snapshot")

// Progress is told how many bytes of how many have arrived.
type Progress func(done, total int64)

// Transfer receives a snapshot from its beginning, with the permit, and reports its progress.
type Transfer func(context.Context, Permit, Progress) error

// WithinQuota calls transfer, perhaps several times, for the member that cc leads to. quota is that member's: zero if it
// is not known, and negative if there is none. The error wraps ErrQuota if the transfer is too slow for the room.
func WithinQuota(ctx context.Context, cc *grpc.ClientConn, quota int64, report Progress, transfer Transfer) error {
	return withinQuota(ctx, func(ctx context.Context) (space, error) { return readSpace(ctx, cc, quota) }, report, transfer)
}

func withinQuota(ctx context.Context, read func(context.Context) (space, error), report Progress, transfer Transfer) error {
	var limit time.Duration
	for try := 1; ; try++ {
		before, err := read(ctx)
		if err != nil {
			return err
		}
		if !before.canFillUp() {
			return transfer(ctx, Permit{}, report)
		}
		limit = max(limit, timeFor(before.room(), fastestGrowth), shortestLimit)
		a := &attempt{before: before, limit: limit, read: read}
		if err := a.run(ctx, report, transfer); !errors.Is(err, errCutShort) {
			return err
		}
		limit = a.chooseNextLimit()
		if a.hasUsedRoom || !a.last.fits(limit, before.room()) || try == transferTries {
			return a.explain()
		}
	}
}

// space is the state of a member's database, in bytes.
type space struct {
	size, inUse, quota int64
	hasAlarm           bool // NOSPACE
}

func readSpace(ctx context.Context, cc *grpc.ClientConn, quota int64) (space, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	state, err := pb.NewMaintenanceClient(cc).Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return space{}, err
	}
	return newSpace(state, quota), nil
}

func newSpace(state *pb.StatusResponse, quota int64) space {
	s := space{size: state.DbSize, inUse: state.DbSizeInUse, quota: quota}
	s.hasAlarm = slices.ContainsFunc(state.Errors, func(text string) bool { return strings.Contains(text, world.NoSpace) })
	switch {
	case state.DbSizeQuota != 0: // from etcd 3.6 on
		s.quota = state.DbSizeQuota
	case quota != 0:
	case s.size < defaultQuota:
		s.quota = defaultQuota
	default:
		s.quota = advisedQuota
	}
	return s
}

// NeedsRelay reports whether a process on the member's host should open the snapshot, so that the Permit holds even if
// this process is stalled. With TLS, etcd usually serves gRPC through its HTTP server, and then ignores the deadline of
// a stream that nobody reads. quota is that of WithinQuota.
func NeedsRelay(endpoint string, state *pb.StatusResponse, quota int64) bool {
	s := newSpace(state, quota)
	isNearQuota := 2*s.inUse >= s.quota || s.room() < littleRoom
	return s.canFillUp() && isNearQuota && s.inUse > Tiny && strings.HasPrefix(endpoint, "https:")
}

// canFillUp is false without a quota, and for a database that is full already.
func (s space) canFillUp() bool { return s.size < s.quota && !s.hasAlarm }

// room is how much a transfer may let the used part grow.
func (s space) room() int64 { return (s.quota - s.inUse) / 2 }

// isUsedUpBy reports whether a later state has taken the room. The file can grow although it has free pages, since a
// large value needs adjacent ones.
func (s space) isUsedUpBy(now space) bool {
	return now.inUse-s.inUse > s.room() || now.size-s.size > (s.quota-s.size)/2
}

// sample is the state of a transfer after some time.
type sample struct {
	took        time.Duration // since the first bytes have arrived
	done, total int64
	growth      int64 // of the database
}

// estimateTotal returns how long the whole transfer takes.
func (s sample) estimateTotal() time.Duration {
	return time.Duration(float64(s.took) * float64(s.total) / float64(max(s.done, 1)))
}

// fits reports whether the database would stay within the room for that long.
func (s sample) fits(limit time.Duration, room int64) bool {
	return s.took < shortestSample || margin*float64(s.growth)*float64(limit)/float64(s.took) <= float64(room)
}

var errCutShort = errors.New("the transfer was ended to protect the quota")

// attempt is one transfer with one limit.
type attempt struct {
	before space
	limit  time.Duration
	read   func(context.Context) (space, error)

	mu          sync.Mutex
	firstBytes  time.Time // zero until they have arrived
	done, total int64
	sampled     int64 // done, at the last question
	last        sample
	hasUsedRoom bool
}

// run returns errCutShort if the limit or the watch has ended the transfer.
func (a *attempt) run(outer context.Context, report Progress, transfer Transfer) error {
	ctx, cut := context.WithCancel(outer)
	asking, stopAsking := context.WithCancel(outer)
	var watching sync.WaitGroup
	watching.Go(func() {
		// No question waits for the one before it, since the answers may be late.
		interval := min(max(timeFor(a.before.room(), fastestGrowth)/4, 50*time.Millisecond), time.Second)
		for engine.Sleep(ctx, interval) {
			watching.Go(func() { a.takeSample(asking, cut) })
		}
	})
	begun := time.Now()
	err := transfer(ctx, Permit{Limit: a.limit}, func(done, total int64) {
		a.noteProgress(done, total)
		report(done, total)
	})
	hasExpired := status.Code(err) == codes.DeadlineExceeded || (a.hasBegun() && time.Since(begun) >= a.limit)
	wasEnded := ctx.Err() != nil || hasExpired
	isOfFile := errors.As(err, new(*fs.PathError))
	cut()
	if err != nil && wasEnded && outer.Err() == nil && !isOfFile {
		err = errCutShort
		watching.Wait() // the answers that are under way have the growth
	}
	stopAsking()
	watching.Wait()
	return err
}

func (a *attempt) hasBegun() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.firstBytes.IsZero()
}

func (a *attempt) noteProgress(done, total int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.firstBytes.IsZero() {
		a.firstBytes = time.Now()
	}
	a.done, a.total = done, total
}

// takeSample asks for the size of the database. It calls cut if the room is used up, or if the transfer will not end
// within its limit. The member answers at once, so the answer is of the time of the question, however late it arrives.
func (a *attempt) takeSample(ctx context.Context, cut func()) {
	a.mu.Lock()
	s := sample{took: time.Since(a.firstBytes), done: a.done, total: a.total}
	isOpen := !a.firstBytes.IsZero() && s.took < a.limit // after the limit, etcd has released the pages
	hasAdvanced := a.done > a.sampled
	a.sampled = a.done
	a.mu.Unlock()
	now, err := a.read(ctx)
	if err != nil {
		return // the deadline still protects the member
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if isOpen && hasAdvanced && s.took > a.last.took {
		s.growth = max(now.inUse-a.before.inUse, now.size-a.before.size, a.last.growth)
		a.last = s
	}
	a.hasUsedRoom = a.hasUsedRoom || a.before.isUsedUpBy(now)
	isTooSlow := a.last.took >= sampleTime && a.last.estimateTotal() > a.limit
	if a.hasUsedRoom || isTooSlow {
		cut()
	}
}

// chooseNextLimit returns the limit for another attempt.
func (a *attempt) chooseNextLimit() time.Duration {
	needed := margin * a.last.estimateTotal()
	switch {
	case a.last.took < shortestSample: // this process was stalled, or the round trip has used up a short limit
		return max(a.limit, min(margin*a.limit, sampleTime))
	case a.last.took < sampleTime: // so short a sample may have missed the writers, and justifies only a longer one
		return min(needed, margin*sampleTime)
	}
	return needed
}

func (a *attempt) explain() error {
	cause := fmt.Sprintf("the snapshot has not arrived within %s", prose.Duration(a.limit.Round(100*time.Millisecond)))
	switch {
	case a.hasUsedRoom:
		cause = "clients have filled half of the remaining space during the snapshot"
	case a.last.took >= shortestSample && a.last.growth > 0:
		perSecond := int64(float64(a.last.growth) / a.last.took.Seconds())
		cause = fmt.Sprintf("the snapshot takes about %s, and the database grows by %s/s meanwhile",
			prose.Duration(a.last.estimateTotal().Round(time.Second)+time.Second), size.Format(perSecond))
	}
	return engine.Tag(fmt.Errorf("the snapshot was given up to prevent the alarm NOSPACE: the member uses %s of its quota of %s, and %s. "+
		"Free up space with %s, raise the quota with %s, or try again from a machine near the members when clients write less",
		size.Format(a.before.inUse), size.Format(a.before.quota), cause, advice.Run("free-space"),
		advice.Run("configure", fmt.Sprintf("set=quota-backend-bytes=%dGiB", a.before.quota>>30+2))), ErrQuota)
}
