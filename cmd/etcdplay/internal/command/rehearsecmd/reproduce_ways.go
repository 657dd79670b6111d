package rehearsecmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/sandboxcmd"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// wayOut is how resume or abort ended in a sandbox.
type wayOut struct {
	LeftOut    []rehearsal.Outside `json:"left_out,omitempty"`
	RanOutside []rehearsal.Outside `json:"ran_outside,omitempty"`

	Command string   `json:"command"`          // "resume" or "abort"
	Unsent  bool     `json:"unsent,omitempty"` // the change that was begun had not been made
	Works   bool     `json:"works"`
	Seconds float64  `json:"seconds"`
	Changes []string `json:"changes,omitempty"` // tasks that changed something
	Reason  string   `json:"reason,omitempty"`  // why it did not work
	Left    []string `json:"left,omitempty"`    // changes that abort has not taken back
	Cluster string   `json:"cluster,omitempty"` // how it is afterwards
}

// usualNeeds is what a sandbox of some members takes of this machine, to run several at once.
var usualNeeds = rehearsal.Needs{Memory: 512 << 20, Disk: 1 << 30}

// tryWaysOut tries resume, abort or both, each in a sandbox of its own, and says which one works. Of a
// change that was begun nobody knows whether it was made, so both are tried.
func tryWaysOut(ctx context.Context, ui *console.Console, p *repetition, f reproduction) error {
	var tried []string
	if f.resume {
		tried = append(tried, "resume")
	}
	if f.abort {
		tried = append(tried, "abort")
	}
	var ways []*wayOut
	for _, command := range tried {
		ways = append(ways, &wayOut{Command: command})
		if len(p.stop.Begun) > 0 {
			ways = append(ways, &wayOut{Command: command, Unsent: true})
		}
	}
	dir, err := os.MkdirTemp("", "etcdplay-reproduce-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var done atomic.Int32
	show := func() { ui.ShowWork(fmt.Sprintf("testing in sandboxes: %d of %d done", done.Load(), len(ways))) }
	show()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(usualNeeds.Parallel(dir))
	for i, w := range ways {
		g.Go(func() error {
			err := tryWayOut(ctx, ui, p, w, filepath.Join(dir, fmt.Sprint(i)))
			done.Add(1)
			show()
			return err
		})
	}
	err = g.Wait()
	ui.EndWork()
	if err != nil {
		return err
	}
	for _, w := range ways {
		text := w.String(p.recording)
		ui.Result("\n"+text+"\n", render.Record{Message: text, Type: "way_out", Data: w})
		if !w.Works {
			tried = slices.DeleteFunc(tried, func(command string) bool { return command == w.Command })
		}
	}
	printOutside(ui, ways)
	printAdvice(ui, p.recording, tried)
	if len(tried) == 0 {
		return exit.With(runs.ExitFailed)
	}
	return nil
}

// tryWayOut tries one in a new sandbox in dir, and removes that.
func tryWayOut(ctx context.Context, ui *console.Console, p *repetition, w *wayOut, dir string) (err error) {
	b, err := bringToStep(ctx, ui, p, dir, w.Unsent, func(string) {})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sandboxcmd.Remove(ctx, b.box)) }()
	began := time.Now()
	end, err := b.operator.Do(ctx, nil, "sandbox", "replay", b.box.Dir, w.Command)
	if err != nil {
		return err
	}
	w.Seconds = time.Since(began).Seconds()
	if b.run, err = b.operator.Record(b.run.Identity.ID); err != nil {
		return err
	}
	w.LeftOut, w.RanOutside = rehearsal.OutsideOf(b.run)
	w.Works = b.run.State == runs.RunOK || w.Command == "abort" && b.run.State == runs.RunAborted
	if !w.Works {
		w.Reason = reasonOf(end)
	}
	for _, t := range b.run.History {
		if t.Changed && t.At.After(began) {
			w.Changes = append(w.Changes, t.Address)
		}
	}
	for _, e := range end.Events {
		for _, d := range e.Diagnostics {
			if d.Code == runs.CodeRemains {
				w.Left = append(w.Left, d.Notes...)
			}
		}
	}
	seen, err := b.operator.Do(ctx, nil, "check", "--inventory", b.box.Inventory())
	for _, e := range seen.Events {
		if e.Type == "verdict" {
			w.Cluster = e.Message
		}
	}
	return err
}

// printOutside lists what any of the sandboxes has left out, or has run outside.
func printOutside(ui *console.Console, ways []*wayOut) {
	var leftOut, ran []rehearsal.Outside
	for _, w := range ways {
		leftOut, ran = lists.AppendNew(leftOut, w.LeftOut...), lists.AppendNew(ran, w.RanOutside...)
	}
	if text := render.Outside(leftOut, ran); text != "" {
		ui.Result("\n" + text)
	}
}

// String says what has happened in a few lines.
func (w *wayOut) String(r *recording) string {
	var b strings.Builder
	b.WriteString(w.Command)
	if len(r.stop.Begun) > 0 {
		made := "was made"
		if w.Unsent {
			made = "was not made"
		}
		fmt.Fprintf(&b, ", if the change of %s %s", r.stop.Begun[0], made)
	}
	if w.Works {
		fmt.Fprintf(&b, ": works, in %s.", render.Span(time.Duration(w.Seconds*float64(time.Second))))
	} else {
		fmt.Fprintf(&b, ": does not work. %s", w.Reason)
	}
	if len(w.Changes) > 0 {
		fmt.Fprintf(&b, "\n  changed  %s", strings.Join(w.Changes, ", "))
	}
	for _, left := range w.Left {
		fmt.Fprintf(&b, "\n  stays    %s", left)
	}
	if w.Cluster != "" {
		fmt.Fprintf(&b, "\n  cluster  %s", w.Cluster)
	}
	return b.String()
}

// printAdvice prints what to do with the real run. good are the commands that work.
func printAdvice(ui *console.Console, r *recording, good []string) {
	var text strings.Builder
	text.WriteString("\nNothing was done to the real cluster, and the sandboxes are removed.")
	if len(r.stop.Faults) > 0 && len(good) > 0 {
		text.WriteString("\nThe sandboxes do not have the cause of the failure. Correct it on the real hosts first.")
	}
	if !r.foreign && len(good) > 0 {
		text.WriteString("\n")
		means := map[string]string{"resume": "finishes the change", "abort": "rolls back the interrupted phase, and closes the run"}
		for _, command := range good {
			text.WriteString(fmt.Sprintf("\n  %-42s %s", advice.Command(command, r.Identity.ID), means[command]))
		}
	}
	ui.Result(text.String() + "\n")
}
