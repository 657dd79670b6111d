package engine

import (
	"fmt"
	"strings"
)

// ChoiceError says that a task has found several values for an argument that was left out, and will not guess. If the
// playbook has a variable with the argument's name, the command line asks the operator, and plans again with the answer.
type ChoiceError struct {
	Arg     string
	Text    string // why the operator has to choose; the choices follow it
	Choices []Choice
	Notes   []string
}

// Choice is one value that a ChoiceError offers.
type Choice struct {
	Value   string
	Text    string // what it means
	Command string // that uses it, from package advice
}

func (e *ChoiceError) Error() string {
	paragraphs := []string{e.Text}
	for i, c := range e.Choices {
		paragraphs = append(paragraphs, fmt.Sprintf("%d. %s:\n%s", i+1, Capitalize(c.Text), c.Command))
	}
	for _, note := range e.Notes {
		paragraphs = append(paragraphs, Capitalize(note))
	}
	return strings.Join(paragraphs, "\n\n")
}
