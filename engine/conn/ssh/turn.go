package ssh

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// takeTurn locks the host for a change that is not made by a script, such as a call to
// systemd, until release is called. As for other changes, the result is
// conn.ErrFenced if another engine has taken over the host. The lock ends after 20 s
// at the latest, so the change must be short.
func (h *Host) takeTurn(ctx context.Context) (release func(), err error) {
	for attempt := 0; ; attempt++ {
		if release, err = h.tryTakeTurn(ctx); isConnectionLost(err) {
			h.mu.Lock()
			h.closeUnusedShells()
			h.mu.Unlock()
		}
		if attempt > 0 || ctx.Err() != nil || !isConnectionLost(err) {
			return release, asUnreachable(err)
		}
	}
}

func (h *Host) tryTakeTurn(ctx context.Context) (release func(), err error) {
	select {
	case h.shellSlots <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	s, err := h.takeShell(ctx)
	if err != nil {
		<-h.shellSlots
		return nil, err
	}
	giveUp := func() {
		s.close()
		<-h.shellSlots
	}
	mark := newMark()
	s.stdout.expectAnswer(mark, 256)
	s.stderr.expectAnswer(mark, 4096)
	script := "turn " + quote(strconv.FormatUint(h.epoch.Load(), 10), strconv.Itoa(lockWaitSeconds(ctx)))
	if err := s.sendRequest(formatRequest(script, mark, nil), nil); err != nil {
		giveUp()
		return nil, &connectionLostError{err}
	}
	for _, done := range []chan struct{}{s.stdout.done, s.stderr.done} {
		select {
		case <-done:
		case <-ctx.Done():
			giveUp()
			return nil, ctx.Err()
		}
	}
	_, word, _, complete := s.stdout.answer()
	stderr, _, _, _ := s.stderr.answer()
	if word == "held" && complete {
		return func() { h.endTurn(s, mark) }, nil
	}
	giveUp()
	switch {
	case !complete:
		return nil, &connectionLostError{errNoAnswer}
	case word == strconv.Itoa(statusFenced):
		return nil, conn.ErrFenced
	case word == strconv.Itoa(statusBusy):
		return nil, errBusy
	}
	return nil, scriptError(1, string(stderr))
}

// endTurn unlocks the host in the background. The shell can then be used again.
func (h *Host) endTurn(s *shell, mark string) {
	h.endingTurns.Add(1)
	go func() {
		h.reclaimShell(s, mark)
		<-h.shellSlots
		h.endingTurns.Add(-1)
	}()
}

// reclaimShell has the shell unlock the host, and puts it back to the idle ones.
func (h *Host) reclaimShell(s *shell, mark string) {
	s.stdout.expectAnswer(mark, 256)
	s.stderr.expectAnswer(mark, 4096)
	err := s.sendRequest("x", nil)
	late := time.After(settleGrace)
	for _, done := range []chan struct{}{s.stdout.done, s.stderr.done} {
		select {
		case <-done:
		case <-late:
			s.close()
			return
		}
	}
	_, word, _, complete := s.stdout.answer()
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil || !complete || word != "0" || h.closed {
		s.close()
		return
	}
	h.returnShell(s)
}

// Fence takes over the host, as conn.Fencer describes.
func (h *Host) Fence(ctx context.Context) (uint64, error) {
	a, err := h.runReadOnly(ctx, "fence "+strconv.Itoa(lockWaitSeconds(ctx)), 64)
	if err != nil {
		return 0, h.wrapError("fence", "", err)
	}
	if a.status == statusBusy {
		return 0, h.wrapError("fence", "", errBusy)
	}
	if a.status != 0 {
		return 0, h.hostError("fence", "", a.status, a.stderr)
	}
	epoch, err := strconv.ParseUint(strings.TrimSpace(string(a.stdout)), 10, 63)
	if err != nil {
		return 0, h.wrapError("fence", "", err)
	}
	h.epoch.Store(epoch)
	return epoch, nil
}

// IsBusy reports whether a change is running on the host, also one whose connection has ended. Unlike Fence, it
// neither waits nor writes to a disk.
func (h *Host) IsBusy(ctx context.Context) (bool, error) {
	a, err := h.runReadOnly(ctx, "idle", 64)
	if err != nil {
		return false, h.wrapError("look for running changes", "", err)
	}
	if a.status != 0 && a.status != statusBusy {
		return false, h.hostError("look for running changes", "", a.status, a.stderr)
	}
	return a.status == statusBusy, nil
}
