package drill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Home is a site on which a cluster spends its life.
type Home interface {
	Site
	// Inventory returns the path of the file. The judge edits it only as etcdplay says.
	Inventory() string
	// Fingerprint returns a line for each file of the hosts that etcd does not write itself.
	Fingerprint() ([]string, error)
}

// Life is a drill whose cluster has a past. The caller calls Begin, then Do for each job, and at last one of the accidents
// Survive, UndoDeletion and Rebuild.
type Life struct {
	*Drill
	// Recorded says that a recorder runs.
	Recorded bool
	// Mirror has the options with which an advised command gets etcd without a download.
	Mirror []string
	// LastRun is the ID of the last run that was planned.
	LastRun string

	home     Home
	current  keys     // what the cluster had after the last job
	replaced keys     // what it had before the last restore-v3
	warnings []string // the codes that check had after the last job
	ranges   []source // of the recording, after the last job
	said     string   // all that the commands of the current job have printed

	colleague *colleague // nil before AddColleague
}

// ErrOver says that a life cannot go on. Its result has the breach.
var ErrOver = errors.New("the life is over")

// NewLife returns the life of a cluster that need not exist yet.
func NewLife(home Home) *Life { return &Life{Drill: newDrill(home), home: home} }

// Result returns what was found so far.
func (l *Life) Result() Result { return l.result }

// Begin writes keys to the healthy cluster, takes a backup, and writes more keys.
func (l *Life) Begin(ctx context.Context) error {
	if err := l.begin(ctx); err != nil {
		return err
	}
	l.current = maps.Clone(l.written)
	_, err := l.findNewWarnings(ctx)
	return err
}

// Job is a command that an operator types.
type Job struct {
	Args []string
	// KillAt is the percentage of the planned changes after which etcdplay is killed; zero for never.
	KillAt int
	// Abort says that the killed run is aborted, and the cluster repaired. Otherwise the run is resumed.
	Abort bool
	// Choice is a part of the right command, in case that a refusal offers several.
	Choice string
	// ByColleague says that the second operator types the job; see AddColleague.
	ByColleague bool
}

// Run returns the job that runs a playbook. Each of vars is NAME=VALUE.
func Run(playbook string, vars ...string) Job {
	j := Job{Args: []string{"run", playbook}}
	for _, v := range vars {
		j.Args = append(j.Args, "--var", v)
	}
	return j
}

// Name returns the playbook of the job, or else its command.
func (j Job) Name() string {
	if j.Args[0] == "run" {
		return j.Args[1]
	}
	return j.Args[0]
}

// Do carries out a job beside a writer, and applies the rules. isDone is false if the job was refused, failed or was aborted.
func (l *Life) Do(ctx context.Context, j Job) (isDone bool, err error) {
	l.said, l.questions = "", nil
	before, cluster := maps.Clone(l.current), l.original[0].cluster
	stop := l.startWriter(ctx)
	if j.ByColleague {
		isDone, err = l.typeAsColleague(ctx, j)
	} else {
		isDone, err = l.Type(ctx, j)
	}
	acknowledged := stop()
	maps.Copy(l.written, acknowledged)
	maps.Copy(l.current, acknowledged)
	if err != nil {
		return false, err
	}
	if !isDone {
		if err := l.repairAfter(ctx, j); err != nil {
			return false, err
		}
	}
	mustStay := l.backedUp
	if j.Name() == "undo-restore" {
		mustStay = nil // the backups since the restore have writes that it gives up
		if isDone {
			mustStay = l.replaced
		}
	}
	if err := l.judgeData(ctx, j.Name(), mustStay); err != nil {
		return false, err
	}
	if j.Name() == "restore-v3" && l.original[0].cluster != cluster {
		l.replaced = before
	}
	return isDone, errors.Join(l.judgeWarnings(ctx, j.Name(), isDone), l.judgeSources(ctx, j.Name()))
}

// repairAfter follows the advice of repair after a job that was not done.
func (l *Life) repairAfter(ctx context.Context, j Job) error {
	l.members, l.mayStayTwo = 1, true // the job may have been on its way to another size
	if err := l.followAdvice(ctx); err != nil {
		return err
	}
	if l.result.Broke(End) {
		return fmt.Errorf("%w after %s", ErrOver, j.Name())
	}
	l.result.Steps = nil // each repair has its own limit
	return nil
}

// judgeData holds that the cluster is healthy, and has every acknowledged key unless a confirmation named its loss. No
// confirmation covers the keys in mustStay.
func (l *Life) judgeData(ctx context.Context, event string, mustStay keys) error {
	var now keys
	err := l.noteMembers(ctx)
	if err == nil {
		err = l.await(ctx, func() (err error) {
			now, _, err = l.read(ctx, l.original[0])
			return errors.Join(err, l.sameData(ctx, l.original))
		})
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		l.breach(Harm, "after %s, %v", event, err)
		return ErrOver
	}
	lost, needless := l.current.missingIn(now), mustStay.missingIn(now)
	switch named, bounded := namedLoss(l.questions); {
	case len(needless) > 0:
		l.breach(Loss, "after %s, %d keys are missing that a source had, from %s on", event, len(needless), needless[0])
	case bounded && len(lost) > named:
		l.breach(Loss, "after %s, %d acknowledged keys are lost, from %s on; typed confirmations named %d", event, len(lost), lost[0], named)
	}
	l.current = now
	maps.DeleteFunc(l.backedUp, func(key, _ string) bool { return !now.has(key) })
	l.judgeV2Key(ctx, event)
	return nil
}

// announcements has, by the code of a warning, texts with which a job announces it.
var announcements = map[string][]string{
	"auth-off":                  {"etcdplay run enable-auth"},
	"client-certs-off":          {"close_http"},
	"backup-old":                {"etcdplay run backup"},
	"recording-unusable":        {"etcdplay run backup"},
	"initial-cluster-state-new": {"initial-cluster-state=existing"},
	"even-voters":               {"even number"},
	"no-tolerance":              {"no failure"},
	"timer-outdated":            {"etcdplay schedule"},
	"tls-unfinished":            {"close_http"},
}

// judgeWarnings applies the rule Silence. A job that was not done has said that it leaves work behind.
func (l *Life) judgeWarnings(ctx context.Context, job string, isDone bool) error {
	said := oneLine(l.said)
	added, err := l.findNewWarnings(ctx)
	for _, f := range added {
		isAnnounced := slices.ContainsFunc(announcements[f.Code], func(text string) bool { return strings.Contains(said, text) })
		if isDone && !isAnnounced {
			l.breach(Silence, "%s did not announce %s: %s", job, f.Code, f.Cause)
		}
		if f.Code == "timer-outdated" {
			err = errors.Join(err, l.updateTimer(ctx, f))
		}
	}
	return err
}

func (l *Life) updateTimer(ctx context.Context, f finding) error {
	for _, advised := range findCommands(strings.Join(f.Commands, "\n")) {
		if _, err := l.Type(ctx, advised); err != nil {
			return err
		}
	}
	_, err := l.findNewWarnings(ctx)
	if slices.Contains(l.warnings, f.Code) {
		l.breach(Advice, "%s stays after %q", f.Code, f.Commands)
	}
	return err
}

// findNewWarnings runs check, and returns the warnings that the check before did not have.
func (l *Life) findNewWarnings(ctx context.Context) (added []finding, err error) {
	v, err := l.check(ctx)
	known := slices.Concat(l.warnings, circumstances)
	l.warnings = nil
	for _, f := range v.warnings {
		if !slices.Contains(known, f.Code) && !slices.Contains(l.warnings, f.Code) {
			added = append(added, f)
		}
		l.warnings = append(l.warnings, f.Code)
	}
	return added, err
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
