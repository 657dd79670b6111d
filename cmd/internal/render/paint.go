// Package render turns plans, events and findings into text for people, with or without
// colour and live lines, and into JSON for programs, one object a line. It knows the types of
// package engine/runs and the size of a terminal. The caller says where to write. The only files
// that it opens are those with metrics for Prometheus: it reads the old one, and replaces it. It must not know how
// to reach a host.
//
// Begin reading with Paint.Plan for plans, and with Reporter.Event for runs.
package render

import (
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Paint is how text looks. The zero Paint uses no colour.
type Paint struct {
	On      bool // use colour
	Verbose bool // list every task of a plan and of a run, also those that only read
	// Brief gives hosts with the same change one entry in a plan, and uses less space. Do not set it with Verbose.
	Brief bool
	// Width and Height are the terminal's, in cells and lines. With zero, as for a pipe, the lines of plans
	// and runs are neither broken nor shortened.
	Width, Height int

	screen *Screen // knows the secrets; may be nil
}

// applyStyle styles each line by itself, so that a line can be indented or shortened afterwards.
func (p Paint) applyStyle(s ansi.Style, text string) string {
	if !p.On || text == "" {
		return text
	}
	return strings.Join(lists.Map(strings.Split(text, "\n"), s.Styled), "\n")
}

func (p Paint) colour(c ansi.BasicColor, text string) string {
	return p.applyStyle(ansi.Style{}.ForegroundColor(c), text)
}

// Terminal colour numbers are used, not exact shades, so that the terminal's theme applies.
func (p Paint) red(text string) string    { return p.colour(ansi.Red, text) }
func (p Paint) green(text string) string  { return p.colour(ansi.Green, text) }
func (p Paint) yellow(text string) string { return p.colour(ansi.Yellow, text) }
func (p Paint) cyan(text string) string   { return p.colour(ansi.Cyan, text) }
func (p Paint) faint(text string) string  { return p.applyStyle(ansi.Style{}.Faint(), text) }
func (p Paint) bold(text string) string   { return p.applyStyle(ansi.Style{}.Bold(), text) }

// colourByEffect colours a marker or an effect's word by how dangerous the effect is.
func (p Paint) colourByEffect(e engine.Effect, text string) string {
	switch e {
	case engine.Destroy:
		return p.applyStyle(ansi.Style{}.Bold().ForegroundColor(ansi.Red), text)
	case engine.Change:
		return p.yellow(text)
	case engine.Control:
		return p.cyan(text)
	}
	return text
}
