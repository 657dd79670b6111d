package script

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
)

// Main is the process for one scenario.Job. It prints the log, and returns the exit code.
func Main(args []string) int {
	var job scenario.Job
	if len(args) != 1 || json.Unmarshal([]byte(args[0]), &job) != nil || job.Root == "" {
		fmt.Fprintln(os.Stderr, "This is a part of etcdplay test, which runs it.")
		return 2
	}
	testing.Init() // else the conditions [short] and [net] panic
	_ = flag.CommandLine.Parse(nil)
	result := &outcome{verbose: job.Verbose}
	result.Run("", func(t testscript.T) {
		testscript.RunT(t, testscript.Params{
			Files: []string{job.File}, Cmds: strictCommands(), RequireUniqueNames: true, Deadline: time.Now().Add(job.Timeout),
			Setup: func(env *testscript.Env) error {
				env.Cd = job.Work
				env.Setenv("WORK", job.Work)
				env.Setenv("ETCDPLAY_INVENTORY", job.Inventory)
				env.Setenv(scenario.Variable, string(scenario.SandboxIn(scenario.StateHome(job.Root))))
				if err := checkHasCommands(job.File); err != nil {
					return err
				}
				err := SetUp(env, job.Root)
				env.Defer(func() {
					if result.code == 0 { // else it has ended early
						checkAllEnded(env)
					}
				})
				return err
			},
		})
	})
	for _, text := range slices.Backward(result.log) { // testscript logs the steps last, after what was found at the end
		if text = strings.TrimSpace(strings.TrimSuffix(text, "PASS\n")); text != "" {
			fmt.Println(text)
		}
	}
	return result.code
}

// outcome is to testscript what a *testing.T is.
type outcome struct {
	verbose bool
	log     []string
	code    int
}

func (o *outcome) Verbose() bool   { return o.verbose }
func (o *outcome) Skipped() bool   { return o.code == scenario.ExitSkipped }
func (o *outcome) Parallel()       {}
func (o *outcome) Log(args ...any) { o.log = append(o.log, fmt.Sprint(args...)) }

func (o *outcome) FailNow() {
	o.code = scenario.ExitFailed
	runtime.Goexit()
}

func (o *outcome) Fatal(args ...any) {
	o.Log(args...)
	o.FailNow()
}

func (o *outcome) Skip(args ...any) {
	o.Log(args...)
	o.code = scenario.ExitSkipped
	runtime.Goexit()
}

func (o *outcome) Run(_ string, f func(testscript.T)) {
	var done sync.WaitGroup
	done.Go(func() { f(o) })
	done.Wait()
}
