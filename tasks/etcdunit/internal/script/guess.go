package script

import "io/fs"

// Guess is what the interpreter assumes where it cannot know what happens on the host. With the zero value,
// each program succeeds, and no file with a computed path exists.
type Guess struct {
	ProgramsFail bool
	computedMode fs.FileMode // of each file with a computed path; 0 if these files are missing
}

// ListOtherGuesses returns the guesses with which the scripts' tests of computed paths have other results. The list is empty
// if the scripts test no computed path.
func (t Chain) ListOtherGuesses() []Guess {
	if !t.testsComputed {
		return nil
	}
	return []Guess{{computedMode: 0o755}, {computedMode: fs.ModeDir | 0o755}}
}
