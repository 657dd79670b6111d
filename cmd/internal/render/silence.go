package render

import (
	"cmp"
	"io"
	"strings"
	"time"
)

// silence is what a Screen knows about the time since its last output.
type silence struct {
	since     time.Time // of the last text, or the last live lines of Show
	broken    time.Time // when BreakSilence has last printed a line
	task      string    // describes the task that a Reporter or Looks waits for; "" if there is none
	isMidLine bool      // the last text did not end with a line break
	isFilled  bool      // the live line is that of BreakSilence
}

// BreakSilence shows what the command is doing, if nothing was shown for the given time and no question is open.
// On a terminal that is a live line, which gives way to any other output; the empty line removes it. Elsewhere it is
// an ordinary line on Err, and describes the running task instead if a Reporter or Looks has one.
func (s *Screen) BreakSilence(line string, after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if line == "" {
		if s.silence.isFilled {
			s.eraseLines()
		}
		return
	}
	isCursorTaken := s.asks || s.silence.isMidLine
	if isCursorTaken || time.Since(s.silence.since) < after {
		return
	}
	if s.Live {
		s.fillLiveLine(line)
		return
	}
	line = cmp.Or(s.silence.task, line)
	if s.clean != nil {
		line = s.clean(line)
	}
	_, _ = io.WriteString(s.Err, s.Warn.makeSafe(strings.ReplaceAll(line, "\n", " "))+"\n") // as in write
	s.silence.since = time.Now()
	s.silence.broken = s.silence.since
}

// fillLiveLine draws the line unless Show has drawn others.
func (s *Screen) fillLiveLine(line string) {
	if len(s.live) == 0 || s.silence.isFilled {
		s.replaceLines([]string{line})
		s.silence.isFilled = true
	}
}

// noteTask sets the line for BreakSilence, until the next call of Show.
func (s *Screen) noteTask(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silence.task = line
}

// hasJustBrokenSilence reports whether a task's own report would repeat the last line of BreakSilence.
func (s *Screen) hasJustBrokenSilence() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.silence.broken) < plainEvery
}
