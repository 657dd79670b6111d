package render

import (
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// Screen writes results to one writer, and findings and progress to another, with live lines
// at the bottom of a terminal. Secrets are removed from everything that it writes, see Scrub.
// It is the one place where text from users and hosts is kept from controlling the terminal.
// It may be used from several goroutines.
type Screen struct {
	Out   io.Writer // results, for people or with JSON
	Err   io.Writer // findings and progress
	Paint Paint     // of Out
	Warn  Paint     // of Err
	Live  bool      // Err is a terminal that can redraw lines
	// Width and Height are the terminal's, in cells and lines; zero means 80 and 24.
	Width, Height int

	mu    sync.Mutex
	clean func(string) string // nil leaves text as it is
	live  []string            // the live lines
	asks  bool                // the cursor is behind a question: no live lines

	silence silence
}

// Scrub sets the function that removes secrets from every later text.
func (s *Screen) Scrub(clean func(string) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clean = clean
}

// Print writes text to Out, with control characters as visible signs.
func (s *Screen) Print(text string) { s.write(s.Out, text, scrubText, s.Paint.makeSafe) }

// Tell is Print for Err.
func (s *Screen) Tell(text string) { s.write(s.Err, text, scrubText, s.Warn.makeSafe) }

// PrintJSON writes JSON to Out. Control characters become escapes, so its values stay as they are.
func (s *Screen) PrintJSON(doc string) { s.write(s.Out, doc, runs.ScrubJSON, escapeControls) }

// PrintExact writes text as it is to Out, which must not be a terminal.
func (s *Screen) PrintExact(text string) {
	s.write(s.Out, text, scrubText, func(t string) string { return t })
}

// Prompt writes a question to Err and leaves the cursor behind it. There are no live lines
// until answered is called.
func (s *Screen) Prompt(text string) (answered func()) {
	s.setAsking(true)
	s.Tell(text)
	return func() { s.setAsking(false) }
}

func (s *Screen) setAsking(asks bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asks = asks
	s.silence.since, s.silence.isMidLine = time.Now(), false // an answer ends its line
}

// scrubbing applies clean to a text in a way that suits the text's format.
type scrubbing func(text string, clean func(string) string) string

func scrubText(text string, clean func(string) string) string { return clean(text) }

// write ignores errors: a closed pipe must not stop a run.
func (s *Screen) write(w io.Writer, text string, scrub scrubbing, makeSafe func(string) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clean != nil {
		text = scrub(text, s.clean)
	}
	if text == "" {
		return
	}
	shown := s.live
	if s.silence.isFilled {
		shown = nil
	}
	s.eraseLines()
	_, _ = io.WriteString(w, makeSafe(text))
	s.silence.since, s.silence.isMidLine = time.Now(), !strings.HasSuffix(text, "\n")
	if !s.silence.isMidLine && !s.asks {
		s.drawLines(shown)
	}
}

// Show replaces the live lines; without any it removes them. Of more lines than the
// terminal has, it shows the last ones. Without a live terminal it prints nothing.
func (s *Screen) Show(lines ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silence.task = ""
	switch {
	case !s.Live, s.asks:
	case len(lines) > 0:
		s.replaceLines(lines)
		s.silence.since, s.silence.isFilled = time.Now(), false
	case !s.silence.isFilled:
		s.eraseLines()
	}
}

func (s *Screen) replaceLines(lines []string) {
	height := s.Height
	if height <= 0 {
		height = 24
	}
	var fitting []string
	for _, line := range lines[max(0, len(lines)-height+1):] {
		if s.clean != nil {
			line = s.clean(line)
		}
		fitting = append(fitting, s.fitLine(Paint{On: s.Paint.On || s.Warn.On}.makeSafe(line)))
	}
	if !slices.Equal(fitting, s.live) {
		s.eraseLines()
		s.drawLines(fitting)
	}
}

func (s *Screen) eraseLines() {
	if len(s.live) > 0 {
		_, _ = io.WriteString(s.Err, "\r\x1b[2K"+strings.Repeat("\x1b[1A\x1b[2K", len(s.live)-1))
		s.live, s.silence.isFilled = nil, false
	}
}

func (s *Screen) drawLines(lines []string) {
	if len(lines) > 0 {
		_, _ = io.WriteString(s.Err, strings.Join(lines, "\n"))
		s.live = lines
	}
}

// fitLine cuts line to the terminal's width. One cell stays free, since a full line
// would wrap on some terminals and could then not be erased.
func (s *Screen) fitLine(line string) string {
	return ansi.Truncate(strings.ReplaceAll(line, "\n", " "), max(s.width()-1, 1), "…")
}

func (s *Screen) width() int {
	if s.Width <= 0 {
		return 80
	}
	return s.Width
}
