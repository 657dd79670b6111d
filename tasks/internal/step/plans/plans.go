// Package plans has the pieces from which task types read their arguments, and build their plans and guards. It must not know any of them.
package plans

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Check makes a condition that must be true before a change.
func Check(id string, holds bool, help, text string, args ...any) world.Check {
	return world.Check{ID: id, Holds: holds, Text: fmt.Sprintf(text, args...), Help: help}
}

// KnownLater is shown for an argument that is known only during the run.
const KnownLater = "(known during the run)"

// ShowArg returns an argument as a plan shows it.
func ShowArg(p engine.Planning, name, value string) string {
	if p.Unknown[name] {
		return KnownLater
	}
	return strconv.Quote(value)
}

// AddDetails adds a detail of this name for each text.
func AddDetails(p *engine.Planned, name string, texts []string) {
	for _, text := range texts {
		p.Details = append(p.Details, engine.Detail{Name: name, Value: text})
	}
}

// HasUnknownText reports whether a text is from a draft, and has a stand-in for what only the run knows.
func HasUnknownText(text string) bool { return strings.Contains(text, engine.UnknownText) }

// IgnoreImagined drops the error that only the run can know something.
func IgnoreImagined(err error) error {
	if errors.Is(err, engine.ErrImagined) {
		return nil
	}
	return err
}

// Settlement is that of a change that nobody else can have disturbed.
func Settlement(isDone, hasBegun bool) engine.Settlement {
	switch {
	case isDone:
		return engine.Done
	case hasBegun:
		return engine.Partial
	}
	return engine.NotDone
}
