package console

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
)

// No command is silent for long, and no command has a ticker for that: this file has the only one. It prints the
// running task of a plan or a run, or else what ShowWork and the Looks of WithProgress have said. A command that
// waits on purpose calls Idle.

const (
	redrawInterval = 200 * time.Millisecond
	// liveSilence is how long a terminal stays without a live line.
	liveSilence = time.Second
	// plainSilence is how long a log stays without a line. A stalled machine has 4 s to keep the promise of 10 s.
	plainSilence = 6 * time.Second
)

// progressVariable, set to off, leaves out the lines that are printed without a terminal.
const progressVariable = "ETCDPLAY_PROGRESS"

// progress fills the silences of a command.
type progress struct {
	screen   *render.Screen
	isWanted bool // see wantsProgress
	readings readings

	mu      sync.Mutex // is held while drawing, so that no outdated line appears after a change of the fields
	command string
	doing   string              // the text of ShowWork
	since   time.Time           // when that work began, or else the command
	draw    func(now time.Time) // of a plan or a run; may be nil
	idlers  int
	idleEnd time.Time
}

// wantsProgress reports whether a person will read lines of progress. Monitoring systems, cron and pipelines often
// merge stderr into the output that they parse.
func (ui *Console) wantsProgress(hasTextfile bool) bool {
	isWatched := IsTerminal(ui.Screen.Err)
	switch {
	case ui.Screen.Live:
		return !ui.Nagios || !IsTerminal(ui.Screen.Out)
	case ui.Site.Env[progressVariable] == "off":
		return false
	case ui.JSON, ui.Nagios:
		return isWatched && !IsTerminal(ui.Screen.Out) // ssh -t and docker -t give a program both on one terminal
	case hasTextfile:
		return isWatched
	}
	return true
}

// FillSilences shows from now on that the command is working, whenever it has printed nothing for some seconds.
func (ui *Console) FillSilences(command string) (stop func()) {
	p := ui.progress
	p.change(func() { p.command, p.since, p.idleEnd = command, time.Now(), time.Now() })
	ctx, cancel := context.WithCancel(context.Background())
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for engine.Sleep(ctx, redrawInterval) {
			p.tick(time.Now())
		}
	})
	return func() {
		cancel()
		ticking.Wait()
		p.screen.BreakSilence("", 0)
	}
}

// ShowWork says what the command does until the next ShowWork or EndWork. A terminal shows the text at once.
func (ui *Console) ShowWork(text string) {
	p := ui.progress
	p.readings.forget()
	p.change(func() {
		if p.doing == "" {
			p.since = time.Now()
		}
		p.doing = text
		if p.screen.Live && p.mayShow() {
			p.screen.BreakSilence(p.describe(time.Now()), 0)
		}
	})
}

// EndWork ends the text of ShowWork, and what the Looks have said.
func (ui *Console) EndWork() {
	p := ui.progress
	p.readings.forget()
	p.change(func() {
		p.doing = ""
		p.screen.BreakSilence("", 0)
	})
}

// Idle says that the command waits on purpose until end is called, or writes to its streams without the Screen.
func (ui *Console) Idle() (end func()) {
	p := ui.progress
	p.change(func() {
		p.idlers++
		p.screen.BreakSilence("", 0)
	})
	return func() {
		p.change(func() { p.idlers, p.idleEnd = p.idlers-1, time.Now() })
	}
}

// keepDrawing calls draw five times a second, for the clock of a plan or a run. stop removes the live line.
func (ui *Console) keepDrawing(draw func(now time.Time)) (stop func()) {
	p := ui.progress
	p.change(func() { p.draw = draw })
	return func() {
		p.change(func() { p.draw = nil })
		p.screen.Show()
	}
}

func (p *progress) change(fields func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fields()
}

func (p *progress) mayShow() bool { return p.isWanted && p.idlers == 0 }

func (p *progress) tick(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.draw != nil {
		p.draw(now)
	}
	silence := plainSilence
	if p.screen.Live {
		silence = liveSilence
	}
	if p.mayShow() && now.Sub(p.idleEnd) >= silence {
		p.screen.BreakSilence(p.describe(now), silence)
	}
}

// describe returns a line like that of a task: what runs, for how long, and what it waits for.
func (p *progress) describe(now time.Time) string {
	subject, detail := p.doing, p.readings.describe(now)
	if subject == "" {
		subject = p.command
		if detail == "" {
			detail = "still working"
		}
	}
	line := "  " + subject
	if passed := now.Sub(p.since); passed >= time.Second {
		line += "  " + render.WholeSeconds(passed)
	}
	if detail != "" {
		line += "  " + detail
	}
	return line
}
