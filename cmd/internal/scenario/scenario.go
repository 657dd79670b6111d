// Package scenario is what the processes of a site's test share. etcdplay test makes a sandbox, and starts
// a process for the Job. That one runs the script (package script), which sets rules and starts etcdplay.
// There the task types follow the rules, and record their calls. Rules and calls are in a file of the
// sandbox, so they outlast a run that is killed. It must not know the syntax of scripts.
//
// It must not import package testing, since each command would then start more slowly. Begin reading at
// Sandbox.Wrap.
package scenario

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// Command is the first argument of the process that runs a script. The second is a Job as JSON.
const Command = "run-scenario"

// The exit codes of that process, besides 0.
const (
	ExitFailed  = 1
	ExitSkipped = 77
)

// Job is one scenario, ready to run.
type Job struct {
	File      string // of the script
	Root      string // the folder for all that the scenario creates
	Work      string // where the script begins: the copy of the site, with the files of the archive
	Inventory string
	Timeout   time.Duration
	Verbose   bool // the log also has the steps that have passed
}

// StateHome returns $XDG_STATE_HOME for a script with this root folder.
func StateHome(root string) string { return filepath.Join(root, ".state") }

// SandboxIn returns the sandbox that etcdplay sandbox takes by default with this $XDG_STATE_HOME.
func SandboxIn(stateHome string) Sandbox {
	return Sandbox(filepath.Join(stateHome, "etcdplay", "sandboxes", "demo"))
}

// RemoveSandboxes ends and removes all sandboxes below a folder.
func RemoveSandboxes(dir string) (failed error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.Name() != "sandbox.json" {
			return nil // what cannot be read is being removed, and is no sandbox
		}
		s, err := sandbox.Open(filepath.Dir(path))
		if err == nil {
			err = s.Down(ctx, false)
		}
		failed = errors.Join(failed, err)
		return nil
	})
	return errors.Join(failed, err)
}
