package heavy

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
)

// sender is a member whose database grows while a snapshot is open, and a process that receives that snapshot.
type sender struct {
	space
	growth, rate float64       // bytes a second: of the database, and of the transfer
	burstAfter   time.Duration // from then on, the database grows by fastestGrowth; zero for never
	stallAfter   time.Duration // the process stalls once, for an hour; zero for never
	lag          time.Duration // until an answer about the size arrives

	mu       sync.Mutex
	opened   time.Time // zero unless a snapshot is open
	limit    time.Duration
	peak     int64 // of the database
	resumes  time.Time
	attempts int
}

// measure must be called with mu locked.
func (s *sender) measure() space {
	now := s.space
	if s.opened.IsZero() {
		return now
	}
	open := time.Since(s.opened)
	if s.limit > 0 {
		open = min(open, s.limit)
	}
	grown := s.growth * open.Seconds()
	if s.burstAfter > 0 {
		grown += fastestGrowth * max(open-s.burstAfter, 0).Seconds()
	}
	now.inUse += int64(grown)
	now.size = max(now.size, now.inUse)
	s.peak = max(s.peak, now.size)
	return now
}

func (s *sender) awaitProcess() {
	s.mu.Lock()
	left := time.Until(s.resumes)
	s.mu.Unlock()
	time.Sleep(left)
}

func (s *sender) read(context.Context) (space, error) {
	s.mu.Lock()
	now := s.measure()
	s.mu.Unlock()
	s.awaitProcess()
	time.Sleep(s.lag)
	return now, nil
}

func (s *sender) transfer(ctx context.Context, p Permit, report Progress) error {
	begun := time.Now()
	s.mu.Lock()
	s.opened, s.limit = begun, p.Limit
	s.attempts++
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.measure()
		s.opened = time.Time{}
	}()
	const step = 10 * time.Millisecond
	for done := 0.0; done < float64(s.size); done += s.rate * step.Seconds() {
		if s.stallAfter > 0 && time.Since(begun) >= s.stallAfter {
			s.mu.Lock()
			s.stallAfter, s.resumes = 0, time.Now().Add(time.Hour)
			s.mu.Unlock()
			s.awaitProcess()
		}
		if p.Limit > 0 && time.Since(begun) >= p.Limit {
			return status.Error(codes.DeadlineExceeded, "the limit is over")
		}
		report(int64(done), s.size)
		if !engine.Sleep(ctx, step) {
			return ctx.Err()
		}
	}
	return nil
}

func TestSnapshotStaysWithinQuota(t *testing.T) {
	roomy, tight := space{size: 2e9, inUse: 2e9, quota: 8e9}, space{size: 1.98e9, inUse: 1.95e9, quota: 2e9}
	for name, test := range map[string]struct {
		*sender
		attempts int
		err      error
	}{
		"much room":                  {&sender{space: roomy, growth: 2e6, rate: 100e6}, 1, nil},
		"much room, a slow line":     {&sender{space: roomy, growth: 1e6, rate: 5e6}, 2, nil},
		"busy clients, a slow line":  {&sender{space: roomy, growth: 10e6, rate: 2e6}, 1, ErrQuota},
		"little room, idle":          {&sender{space: tight, rate: 5e6}, 3, nil},
		"little room, a few writes":  {&sender{space: tight, growth: 100e3, rate: 100e6}, 3, nil},
		"little room, busy":          {&sender{space: tight, growth: 2e6, rate: 100e6}, 2, ErrQuota},
		"late answers, idle":         {&sender{space: tight, rate: 1e6, lag: 8 * time.Second}, 3, nil},
		"late answers, busy":         {&sender{space: tight, growth: 1e6, rate: 1e6, lag: 8 * time.Second}, 2, ErrQuota},
		"clients wake up":            {&sender{space: tight, rate: 100e6, burstAfter: 5 * time.Second}, 3, ErrQuota},
		"a stalled process":          {&sender{space: roomy, growth: 10e6, rate: 100e6, stallAfter: 5 * time.Second}, 2, nil},
		"stalled before any sample":  {&sender{size: 62e6, inUse: 58e6, quota: 100e6, growth: 3e6, rate: 200e6, stallAfter: time.Millisecond}, 2, nil},
		"stalled in the second try":  {&sender{space: roomy, growth: 1e6, rate: 5e6, stallAfter: time.Minute}, 3, nil},
		"full already":               {&sender{size: 2e9, inUse: 2e9, quota: 2e9, rate: 1e6}, 1, nil},
		"an alarm of another member": {&sender{size: 1.99e9, inUse: 1.99e9, quota: 2e9, hasAlarm: true, rate: 1e6}, 1, nil},
		"a member that has no quota": {&sender{size: 2e9, inUse: 2e9, quota: -1, growth: 10e6, rate: 1e6}, 1, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := test.sender
				err := withinQuota(t.Context(), s.read, func(int64, int64) {}, s.transfer)
				if !errors.Is(err, test.err) || s.attempts != test.attempts {
					t.Errorf("got %v after %d attempts, want %v after %d", err, s.attempts, test.err, test.attempts)
				}
				if s.size < s.quota && s.peak >= s.quota {
					t.Errorf("the database has grown to %d bytes, and its quota is %d", s.peak, s.quota)
				}
			})
		})
	}
}

func TestOtherErrorsOfSnapshotStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, failure := &sender{size: 1e9, quota: 2e9}, errors.New("the relay cannot be reached")
		err := withinQuota(t.Context(), s.read, nil, func(_ context.Context, p Permit, _ Progress) error {
			time.Sleep(2 * p.Limit)
			return failure
		})
		if err != failure {
			t.Errorf("got %v, want %v", err, failure)
		}
	})
}
