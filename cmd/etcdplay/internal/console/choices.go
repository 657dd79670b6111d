package console

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/engine"
)

// openChoice is the error of a plan that has shown its choices, and can be made again with one of them.
type openChoice struct {
	error
	choice *engine.ChoiceError
	vars   []string // of the plan, with those that the operator was asked for
}

func (c openChoice) Unwrap() error { return c.error }

// markChoice returns the error of a plan, as an openChoice if a variable of the playbook can answer it.
func markChoice(op *operation.Operation, err error) error {
	choice, isChoice := errors.AsType[*engine.ChoiceError](err)
	if !isChoice || op.Past != nil || op.Saved != nil {
		return err
	}
	isVariable := slices.ContainsFunc(op.Program.Inputs, func(in engine.Input) bool { return in.Name == choice.Arg })
	wasAnswered := slices.ContainsFunc(choice.Choices, func(c engine.Choice) bool { return slices.Contains(op.Vars, choice.Arg+"="+c.Value) })
	if !isVariable || wasAnswered {
		return err
	}
	return openChoice{err, choice, op.Vars}
}

// askChoice returns the variables for the next plan. An empty line cancels, and returns the error of the plan.
func (ui *Console) askChoice(open openChoice) ([]string, error) {
	in := ui.CatchSignals()
	defer in.Stop()
	choices := open.choice.Choices
	for {
		typed, err := ui.askLine(in.Ctx, fmt.Sprintf("\nType the number of a choice (1 to %d) to see its plan, or Enter to cancel: ", len(choices)))
		if err != nil {
			return nil, err
		}
		if typed == "" {
			return nil, open
		}
		if n, err := strconv.Atoi(typed); err == nil && n >= 1 && n <= len(choices) {
			return append(slices.Clone(open.vars), open.choice.Arg+"="+choices[n-1].Value), nil
		}
	}
}
