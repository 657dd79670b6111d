package load

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// kind is what an operation does to its key.
type kind string

const (
	get  kind = "read"
	put  kind = "write"
	swap kind = "compare-and-swap" // writes if the key has the value old
)

// operation is what one member was asked, and what it answered.
type operation struct {
	kind           kind
	key            int
	old, value     string // "" is that the key does not exist; no value is written twice
	found          string // the value before a swap, or what was read
	unknown        bool   // nobody knows whether it took effect
	sent, answered time.Duration
}

// missed reports that a swap found another value than it wanted.
func (o operation) missed() bool { return o.kind == swap && o.found != o.old }

func (o operation) String() string {
	text := fmt.Sprintf("%.3f to %.3f s: %s", o.sent.Seconds(), o.answered.Seconds(), o.kind)
	switch {
	case o.kind == put:
		return fmt.Sprintf("%s of %q", text, o.value)
	case o.kind == get:
		return fmt.Sprintf("%s found %q", text, o.found)
	case o.missed():
		return fmt.Sprintf("%s from %q to %q found %q", text, o.old, o.value, o.found)
	}
	return fmt.Sprintf("%s from %q to %q", text, o.old, o.value)
}

// register is one key of a linearizable store. Its state is the key's value.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		switch o := input.(operation); {
		case o.kind == put:
			return true, o.value
		case o.kind == get || o.missed():
			return state == o.found, state
		default:
			return state == o.old, o.value
		}
	},
}

// lost returns an error that lists the accepted writes that are not among those kept, which have
// the revision at which they took effect.
func lost(history []operation, kept map[string]int64) error {
	var all []string
	for _, o := range history {
		if o.kind != get && !o.unknown && !o.missed() && kept[o.value] == 0 {
			all = append(all, o.String())
		}
	}
	if len(all) == 0 {
		return nil
	}
	return fmt.Errorf("%d accepted writes are lost:\n%s", len(all), strings.Join(all, "\n"))
}

// linearizable returns an error unless, for each key, all operations can be put into one order
// that explains what they found, and in which each stands between its beginning and its end.
// Of a write without an answer, nobody knows when it took effect, or whether it did. It is in kept
// if it did, and then it was before the next write there was answered, or before now, the end of
// the history. A read without an answer says nothing.
func linearizable(history []operation, kept map[string]int64, now time.Duration) error {
	byKey := map[int][]porcupine.Operation{}
	for _, o := range history {
		if o.unknown {
			if kept[o.value] == 0 {
				continue
			}
			o.answered, o.found = now, o.old
			for _, later := range history {
				if !later.unknown && kept[later.value] > kept[o.value] {
					o.answered = max(o.sent, min(o.answered, later.answered))
				}
			}
		}
		byKey[o.key] = append(byKey[o.key], porcupine.Operation{Input: o, Call: int64(o.sent), Return: int64(o.answered)})
	}
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		result, info := porcupine.CheckOperationsVerbose(register, byKey[key], time.Minute)
		switch result {
		case porcupine.Unknown:
			errs = append(errs, fmt.Errorf("key %d: no order of its %d operations was found in a minute", key, len(byKey[key])))
		case porcupine.Illegal:
			errs = append(errs, fmt.Errorf("key %d is not linearizable:\n%s", key, contradiction(byKey[key], info)))
		}
	}
	return errors.Join(errs...)
}

// contradiction is the end of the longest order that explains a part of a history, and the first
// operation that it cannot go on with.
func contradiction(history []porcupine.Operation, info porcupine.LinearizationInfo) string {
	var longest []porcupine.Operation
	for _, order := range info.PartialLinearizationsOperations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	explained := map[operation]bool{}
	var lines []string
	for _, o := range longest {
		explained[o.Input.(operation)] = true
		lines = append(lines, fmt.Sprint(o.Input))
	}
	left := slices.DeleteFunc(slices.Clone(history), func(o porcupine.Operation) bool { return explained[o.Input.(operation)] })
	first := slices.MinFunc(left, func(a, b porcupine.Operation) int { return int(a.Return - b.Return) })
	return strings.Join(lines[max(0, len(lines)-5):], "\n") + "\nand then " + fmt.Sprint(first.Input)
}
