package rehearsecmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/reenact"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// replayDir is the subfolder of a sandbox with what it has of the run that it reproduces.
const replayDir = "reproduced"

const (
	replayFile     = "replay.json" // a replay
	replayOriginal = "original"    // a copy of the run's folder
	replayFiles    = "files"       // the files of the run
	replayVars     = "values.hcl"  // of its variables
	sampleFile     = "sample.db"   // a snapshot that takes the place of the run's
)

// replay says how a run is repeated in a sandbox.
type replay struct {
	Dir      string       `json:"dir"` // where it was started, absolute
	Playbook string       `json:"playbook"`
	Vars     []string     `json:"vars"` // of --var
	Stop     reenact.Stop `json:"stop"`
	Unsent   bool         `json:"unsent,omitempty"`
}

// Replay is the process of a run that is repeated in a sandbox: this program, started by
// reproduce. It may have to die like the process of the original.
func Replay(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:    "replay DIR [resume|abort]",
		Hidden: true,
		Args:   console.Takes(1, 2, "the directory of a sandbox"),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 1 {
				return replayRun(ui, args[0])
			}
			r, err := ui.Site.OpenRun()
			if err != nil {
				return err
			}
			return ui.Play(operation.Request{Past: r, Abort: args[1] == "abort", Rehearsal: true})
		},
	}
}

func replayRun(ui *console.Console, dir string) error {
	s, err := sandbox.Open(dir)
	if err != nil {
		return err
	}
	dir = filepath.Join(s.Dir, replayDir)
	text, err := os.ReadFile(filepath.Join(dir, replayFile))
	if err != nil {
		return err
	}
	var r replay
	if err := json.Unmarshal(text, &r); err != nil {
		return err
	}
	if err := os.Chdir(below(filepath.Join(dir, replayFiles), r.Dir, "")); err != nil {
		return err
	}
	ui.Site.UsePlaybooksOf(&runs.Record{Dir: filepath.Join(dir, replayOriginal)})
	return ui.Play(operation.Request{
		Playbook: r.Playbook, Inventory: s.Inventory(), VarsFiles: []string{filepath.Join(dir, replayVars)}, Vars: r.Vars,
		Rehearsal: true, Stage: &reenact.Stage{Stop: r.Stop, Unsent: r.Unsent, Kill: killProcess},
	})
}

// killProcess ends this process as kill -9 does.
func killProcess() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // there is such a process
	select {}                                      // the signal is on its way
}
