package datamove

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

//go:embed move.sh
var moveScript string

// checkTools refuses a host on which the script could not run. BusyBox has these programs, but not all of their options.
func checkTools(ctx context.Context, r conn.Reader) error {
	const script = `{ flock --version && diff --version && find / -maxdepth 0 -printf '' && dd iflag=nocache count=0 if=/bin/sh; } 2>&1 >/dev/null || echo failed`
	out, err := query(ctx, r, script)
	if why, failed := strings.CutSuffix(out, "failed\n"); failed {
		return refuse("can-move", "install coreutils, diffutils, findutils and util-linux", "a program for the copy is missing: %s", prose.OneLine(why))
	}
	return err
}

// Move moves the data of a stopped member to another data directory.
func Move() *engine.Type {
	return engine.Define(engine.Spec[moveArgs, moveState, moveResults]{
		Name: "etcd_data_move", Purpose: engine.RelocatesData,
		Doc: "Moves the data of a stopped member to another data directory, also on another file system. It copies the subdirectory member, " +
			"syncs the copy, and compares content, owners and modes. Then it renames the original to member.moved-RUN, and puts a file named member in its place, " +
			"so that etcd cannot start there. To undo a move, also an interrupted one, run the task with from and to exchanged. " +
			"The original is then used again if etcd has not changed the copy, and otherwise the data is copied back. The settings are not changed.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Thorough: true, Adapts: true, Timeout: time.Hour,
		Usual: engine.Usual{Seconds: 2, PerGiB: 20}, Aside: []string{"aside"},
		Check: checkMove, Observe: observeMove, Plan: plans.Saying("move the data", planMove), Guard: guardMove, Apply: applyMove,
		Settle: settleMove, Verify: verifyMove, Advance: advanceMove, Staged: listStaged,
	})
}

type moveArgs struct {
	From string `play:"from,required,abspath,nosecret" doc:"The data directory that has the data, without symbolic links."`
	To   string `play:"to,required,abspath,nosecret" doc:"The new data directory, as etcd_data_prepare has created it."`
}

type moveResults struct {
	Aside *string `play:"aside" doc:"The new path of the original, which etcdplay purge removes; null if none is left."`
}

type moveState struct {
	HasData   bool   `json:"has_data"`   // the old directory has it
	Arrived   bool   `json:"arrived"`    // the new directory has it
	IsMarked  bool   `json:"is_marked"`  // the old directory has the marker
	IsStaging bool   `json:"is_staging"` // one of them has the staging directory
	Aside     string `json:"aside"`      // the path of the original after the move; "" if the run has made none
	Earlier   string `json:"earlier"`    // the name of the last original that the run has left in the new directory

	looked bool
}

func (s moveState) isDone() bool { return s.Arrived && s.IsMarked && !s.IsStaging }

func (s moveState) results() moveResults {
	if s.Aside == "" {
		return moveResults{}
	}
	return moveResults{Aside: &s.Aside}
}

func stagingName(run string) string { return "member.copy-" + run }

// asideName returns the name of the nth original of a run, from 1. A run has several if it is resumed after a rescue.
func asideName(run string, n int) string {
	if n == 1 {
		return "member.moved-" + run
	}
	return fmt.Sprintf("member.moved-%s.%d", run, n)
}

// countAside counts the originals that the run has left in a data directory.
func countAside(ctx context.Context, r conn.Reader, dir, run string) (n int, err error) {
	for ; ; n++ {
		if exists, err := pathstate.Exists(ctx, r, path.Join(dir, asideName(run, n+1))); !exists {
			return n, err
		}
	}
}

// lockedDir is the directory whose lock the script holds. It is the same for both directions.
func (a moveArgs) lockedDir() string { return min(a.From, a.To) }

func checkMove(a moveArgs) error {
	if isWithin(a.To, a.From) || isWithin(a.From, a.To) {
		return &engine.ArgError{Arg: "to", Text: fmt.Sprintf("%s and %s are inside each other. Choose a directory outside the data directory.", a.To, a.From)}
	}
	return nil
}

func observeMove(ctx context.Context, l engine.Look, a moveArgs) (s moveState, err error) {
	staging := stagingName(l.RunID)
	found, err := pathstate.Read(ctx, l.Host, pathstate.Of, memberIn(a.From), memberIn(a.To), path.Join(a.From, staging), path.Join(a.To, staging))
	if err != nil {
		return s, err
	}
	s = moveState{
		HasData: found[0].Mode.IsDir(), Arrived: found[1].Mode.IsDir(), IsMarked: isMarker(found[0]),
		IsStaging: found[2].Exists || found[3].Exists, looked: true,
	}
	here, err := countAside(ctx, l.Host, a.From, l.RunID)
	if err != nil {
		return s, err
	}
	if s.HasData {
		here++
	}
	if here > 0 {
		s.Aside = path.Join(a.From, asideName(l.RunID, here))
	}
	there, err := countAside(ctx, l.Host, a.To, l.RunID)
	if there > 0 {
		s.Earlier = asideName(l.RunID, there)
	}
	return s, err
}

func planMove(p engine.Planning, a moveArgs, s moveState) (engine.Planned, moveResults) {
	if p.Observed && s.isDone() {
		return engine.Planned{Summary: "the data is in " + a.To + " already"}, s.results()
	}
	from, to := plans.ShowArg(p, "from", a.From), plans.ShowArg(p, "to", a.To)
	action := engine.Action{Do: "move the data to " + to + " on", Whom: p.Host}
	if p.Unknown["to"] {
		action.Do = "move the data on"
	}
	summary := fmt.Sprintf("%s -> %s: copy, verify, and rename the original", from, to)
	return engine.Planned{Needed: true, Action: action, Summary: summary, Unknown: []string{"aside"}}, moveResults{}
}

func guardMove(host string, a moveArgs, s moveState, _ *world.World) (v world.Verdict) {
	if s.HasData && s.Arrived {
		v.Checks = append(v.Checks, plans.Check("target-is-free", false, "find out which data is current, and move the other directory away; nothing is ever overwritten",
			"on %s, both %s and %s have data", host, a.From, a.To))
	}
	if s.looked && !s.HasData && !s.Arrived && !s.IsStaging {
		v.Checks = append(v.Checks, plans.Check("source-exists", false,
			"mount the missing disk. If it is lost, do not use an older copy, but replace the member: "+advice.Run("replace-member", "failed="+host),
			"on %s, neither %s nor %s has the member's data", host, a.From, a.To))
	}
	return v
}

func applyMove(ctx context.Context, h engine.Hands, a moveArgs, s moveState) (moveResults, error) {
	if s.isDone() {
		return s.results(), nil
	}
	u, err := h.Host.Unit(conn.Afresh(ctx), h.Cluster.Unit)
	if err != nil {
		return moveResults{}, engine.Definite(err)
	}
	if u.MainPID != 0 && !s.Arrived {
		return moveResults{}, engine.Definite(fmt.Errorf("the data was not moved, because etcd runs; mask %s first", h.Cluster.Unit))
	}
	// An interrupted move in the other direction may have yet to put the data where this one takes it from.
	taken, err := countAside(ctx, h.Host, a.From, h.RunID)
	if err != nil {
		return moveResults{}, engine.Definite(err)
	}
	h.Say("copying and verifying the data")
	command := shell(hostshell.Sync+moveScript, a.From, a.To, stagingName(h.RunID), asideName(h.RunID, taken+1), rawformat.MoveMarker(a.To, h.RunID), s.Earlier, a.lockedDir())
	result, err := h.Host.Run(ctx, command)
	if err != nil {
		return moveResults{}, err
	}
	if result.ExitCode != 0 {
		return moveResults{}, fmt.Errorf("moving the data from %s to %s: %s", a.From, a.To, prose.OneLine(string(result.Stderr)))
	}
	now, err := observeMove(conn.Afresh(ctx), h.Look, a)
	return now.results(), err
}

// observeAfterScript first waits for the script of an interrupted task, which may still be copying.
func observeAfterScript(ctx context.Context, l engine.Look, a moveArgs) (moveState, error) {
	if _, err := query(ctx, l.Host, `[ ! -d "$SANDBOX_ROOT$1" ] || flock 9 9<"$SANDBOX_ROOT$1"`, a.lockedDir()); err != nil {
		return moveState{}, err
	}
	return observeMove(conn.Afresh(ctx), l, a)
}

func settleMove(ctx context.Context, l engine.Look, a moveArgs, _ moveState) (engine.Settlement, moveResults, error) {
	now, err := observeAfterScript(ctx, l, a)
	return plans.Settlement(now.isDone(), now.IsStaging || !now.HasData), now.results(), err
}

func verifyMove(ctx context.Context, l engine.Look, a moveArgs, _ moveResults) error {
	now, err := observeMove(ctx, l, a)
	if err == nil && !now.isDone() {
		return errors.New("the data has not moved from " + a.From + " to " + a.To)
	}
	return err
}

// listStaged returns the staging directories, unless one of them may have the only current data: see move.sh.
func listStaged(ctx context.Context, l engine.Look, a moveArgs, _ moveState) ([]engine.StagedCopy, error) {
	now, err := observeAfterScript(ctx, l, a)
	if err != nil || (!now.HasData && !now.Arrived) {
		return nil, err
	}
	staging := stagingName(l.RunID)
	return []engine.StagedCopy{{Path: path.Join(a.From, staging)}, {Path: path.Join(a.To, staging)}}, nil
}

func advanceMove(host, _ string, a moveArgs, _ moveResults, w *world.World) {
	if a.From != "" && a.To != "" {
		w.Host(host).MarkPresent(memberIn(a.From))
		w.Host(host).MarkPresent(memberIn(a.To))
	}
}
