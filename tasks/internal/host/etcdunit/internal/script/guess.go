package script

import "io/fs"

// Guess is what the interpreter assumes where it cannot know what happens on the host. With the zero value,
// each program succeeds, and no file exists behind a computed path, or behind a link that etcdplay cannot follow.
type Guess struct {
	ProgramsFail bool
	unseenMode   fs.FileMode // of each such file; 0 if these files are missing
	isTrial      bool        // see output.go
}

// ListOtherGuesses returns the guesses with which the scripts' tests of files have other results. The list is empty
// if etcdplay knows the result of each test.
func (t Chain) ListOtherGuesses() []Guess {
	if !t.isGuessed {
		return nil
	}
	return []Guess{{unseenMode: 0o755}, {unseenMode: fs.ModeDir | 0o755}}
}
