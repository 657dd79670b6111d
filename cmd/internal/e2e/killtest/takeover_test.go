package killtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// leftJob is a job that is killed on one machine, and repaired from another.
type leftJob struct {
	begin   func(t *testing.T) *team
	tasks   []string // it is killed when one of these has first had its effect
	sizes   []int    // of the cluster before and after the job
	repeats bool     // the colleague then does the same job
}

var leftJobs = map[string]leftJob{
	"scale":                {begin: beginScale, sizes: []int{3, 4}, tasks: []string{"data_dir", "add", "configure", "start", "promote"}},
	"replace-member":       {begin: beginReplace, sizes: []int{3}, tasks: []string{"stop", "old", "add", "configure", "start"}},
	"restore-v3":           {begin: beginRestore, sizes: []int{3}, tasks: []string{"halt", "swap", "configure", "launch", "up"}},
	"recover-quorum-v3":    {begin: beginRecovery, sizes: []int{3}, tasks: []string{"halt", "swap", "configure", "launch", "add", "start"}},
	"force-new-cluster-v2": {begin: beginForce, sizes: []int{3}, tasks: []string{"hold", "backup", "force_on", "alone", "add"}},
	"configure":            {begin: beginConfigure, sizes: []int{3}, repeats: true, tasks: []string{"configure", "restart", "done", "configure-2", "restart-3"}},
	"upgrade":              {begin: beginUpgrade, sizes: []int{3}, repeats: true, tasks: []string{"program", "restart", "done", "program-3", "restart-3"}},
}

// TestTakeover kills a job. A colleague who has only the inventory follows repair, and clients write. Then the first
// machine returns, and must do no harm.
func TestTakeover(t *testing.T) {
	t.Parallel()
	for playbook, job := range leftJobs {
		t.Run(playbook, func(t *testing.T) {
			t.Parallel()
			sample.Each(t, "after", job.tasks, func(t *testing.T, task string) {
				conntest.SkipSlow(t, "kills and repairs for a minute")
				c := job.begin(t)
				takeOver(c, job, c.killAfter(task))
			})
		})
	}
}

func takeOver(c *team, job leftJob, run string) {
	if _, out := c.play("colleague", nil, "check"); !strings.Contains(strings.Join(strings.Fields(out), " "), run+" ("+c.args[0]+")") {
		c.t.Errorf("check does not name run %s", run)
	}
	isTakenOver := c.followRepair()
	if job.repeats {
		c.mustPlay("colleague", slices.Concat([]string{"run", "--yes"}, c.args)...)
	}
	c.write("after-repair")
	c.checkCluster(job.sizes)

	if code, _ := c.play("first", nil, "resume", "--yes", run); code == 0 && isTakenOver {
		c.t.Error("a run that was taken over was resumed")
	}
	c.checkCluster(job.sizes)
	c.play("first", nil, "abort", "--yes", run)
	c.checkCluster(job.sizes)
	if out := c.mustPlay("colleague", "repair", "--dry-run"); !strings.Contains(out, "There is nothing to repair.") {
		c.t.Error("the first machine has left a fault")
	}
}

// killAfter returns the ID of the killed run. With a suffix such as -3, the task has its effect three times.
func (c *team) killAfter(task string) (run string) {
	name, count, isCounted := strings.Cut(task, "-")
	if !isCounted {
		count = "1"
	}
	point := "P4"
	if name == "up" { // it only waits, and reaches no earlier point if all members are ready before it begins
		point = "P7"
	}
	return c.kill(`ETCDPLAY_KILL_MATCH=^`+point+` .*task\.`+name+`(\[[^\]]*\])?$`, "ETCDPLAY_KILL_AT="+count)
}

// kill runs the job with variables that name a kill point, and returns the ID of the run.
func (c *team) kill(env ...string) (run string) {
	code, _ := c.play("first", env, slices.Concat([]string{"run", "--yes"}, c.args)...)
	if code != -int(syscall.SIGKILL) {
		c.t.Fatalf("exit code %d, want to be killed by %q", code, env)
	}
	c.expireRunLock()
	return c.findLastRun()
}

func (c *team) findLastRun() string { return filepath.Base(filepath.Dir(slices.Max(c.runs()))) }

// expireRunLock dates the run lock back to the boot, which saves the wait for it.
func (c *team) expireRunLock() {
	for _, h := range c.box.Hosts() {
		file := filepath.Join(c.box.Dir, "leases", h.Name, "lease")
		line, err := os.ReadFile(file)
		if os.IsNotExist(err) {
			continue
		}
		c.must(err)
		c.must(os.WriteFile(file, regexp.MustCompile(`^(\S+) \S+`).ReplaceAll(line, []byte("$1 0.01")), 0o600))
	}
}

var (
	askedText      = regexp.MustCompile(`--confirm[= ]["']([^"']+)["']`)
	printedID      = regexp.MustCompile(`Set (id = "\w+")`)
	printedCommand = regexp.MustCompile(`(?m)^\s+etcdplay ((?:run|init) .*)$`)
)

// followRepair types repair, and the confirmations and commands that it prints, until the cluster is healthy.
func (c *team) followRepair() (isTakenOver bool) {
	repair := []string{"repair", "--yes"}
	command := repair
	for range 8 {
		code, out := c.play("colleague", nil, command...)
		words := strings.Join(strings.Fields(out), " ")
		isTakenOver = isTakenOver || strings.Contains(words, "This takes over run")
		asked, printed := askedText.FindStringSubmatch(words), printedCommand.FindAllStringSubmatch(out, -1)
		switch {
		case code == 0 && command[0] == "repair":
			return isTakenOver
		case code == 0:
			command = repair
		case asked != nil:
			command = append(slices.Clone(command), "--confirm", asked[1])
		case printed != nil:
			command = append(strings.Fields(printed[0][1]), "--yes")
		case printedID.MatchString(words):
			c.setID(printedID.FindStringSubmatch(words)[1])
		default:
			c.t.Fatal("the cluster is not repaired, and no command is printed")
		}
	}
	c.t.Fatal("the advice does not end")
	return false
}

// setID puts a line into the colleague's inventory, in place of the old cluster ID.
func (c *team) setID(line string) {
	file := filepath.Join(c.dir, "colleague", "inventory.hcl")
	text, err := os.ReadFile(file)
	c.must(err)
	c.must(os.WriteFile(file, regexp.MustCompile(`\bid\s*= "\w+"`).ReplaceAll(text, []byte(line)), 0o600))
}

func beginScale(t *testing.T) *team {
	return newTeam(t, sandbox.Options{Members: 3, Spares: 1}, "scale", "--var", "new=demo-etcd-4")
}

func beginReplace(t *testing.T) *team {
	c := newTeam(t, sandbox.Options{Members: 3}, "replace-member", "--var", "failed=demo-etcd-2")
	c.must(c.box.Wreck(c.context(), "demo-etcd-2"))
	return c
}

func beginRestore(t *testing.T) *team {
	return newTeam(t, sandbox.Options{Members: 3}, "restore-v3", "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
}

func beginRecovery(t *testing.T) *team {
	c := newTeam(t, sandbox.Options{Members: 3}, "recover-quorum-v3", "--confirm", "lose 0 revisions")
	c.loseQuorum()
	return c
}

func beginForce(t *testing.T) *team {
	c := newTeam(t, sandbox.Options{Members: 3, API: 2, Etcd: programtest.Etcd(t, "3.4")}, "force-new-cluster-v2",
		"--var", "survivor=demo-etcd-1", "--var", "rejoin=demo-etcd-2,demo-etcd-3", "--confirm", "demo goes on with demo-etcd-1")
	c.loseQuorum()
	return c
}

func beginConfigure(t *testing.T) *team {
	return newTeam(t, sandbox.Options{Members: 3}, "configure", "--var", "set=quota-backend-bytes=3GiB")
}

func beginUpgrade(t *testing.T) *team {
	programtest.Etcd(t, "3.6")
	dir := filepath.Join(t.TempDir(), "releases")
	versions, err := programtest.LinkReleases(dir)
	if err != nil {
		t.Fatal(err)
	}
	return newTeam(t, sandbox.Options{Members: 3, Debian: true, Etcd: filepath.Join(dir, versions["3.5"], "etcd")}, "upgrade",
		"--var", "snapshot=false", "--var", "to="+versions["3.6"], "--var", fmt.Sprintf("source=%s/{version}/etcd", dir))
}
