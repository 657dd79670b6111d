// Package render turns plans, events and findings into text for people, with or without
// colour and live lines, and into JSON for programs, one object a line. It knows the types of
// package engine/runs and the size of a terminal. The caller says where to write. The only files
// that it opens are those with metrics for Prometheus: it reads the old one, and replaces it. It must not know how
// to reach a host.
//
// Begin reading with Paint.Plan for plans, and with Reporter.Event for runs.
package render

import (
	"charm.land/lipgloss/v2"

	"github.com/etcdplay/etcdplay/engine"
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

func (p Paint) applyStyle(s lipgloss.Style, text string) string {
	if !p.On || text == "" {
		return text
	}
	return s.Render(text)
}

func (p Paint) colour(n, text string) string {
	return p.applyStyle(lipgloss.NewStyle().Foreground(lipgloss.Color(n)), text)
}

// Terminal colour numbers are used, not exact shades, so that the terminal's theme applies.
func (p Paint) red(text string) string    { return p.colour("1", text) }
func (p Paint) green(text string) string  { return p.colour("2", text) }
func (p Paint) yellow(text string) string { return p.colour("3", text) }
func (p Paint) cyan(text string) string   { return p.colour("6", text) }
func (p Paint) faint(text string) string  { return p.applyStyle(lipgloss.NewStyle().Faint(true), text) }

func (p Paint) bold(text string) string { return p.applyStyle(lipgloss.NewStyle().Bold(true), text) }

// colourByEffect colours a marker or an effect's word by how dangerous the effect is.
func (p Paint) colourByEffect(e engine.Effect, text string) string {
	switch e {
	case engine.Destroy:
		return p.applyStyle(lipgloss.NewStyle().Foreground(lipgloss.Color("1")).Bold(true), text)
	case engine.Change:
		return p.yellow(text)
	case engine.Control:
		return p.cyan(text)
	}
	return text
}
