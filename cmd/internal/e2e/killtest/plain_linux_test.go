package killtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

func TestPlainDataOfBackup(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	backup := []string{"run", "backup", "--yes"}
	s.play(0, "plan", "backup")
	s.play(0, backup...)

	// A resume needs no private key to store what a destination has refused.
	showKey, showSecond := s.hide(s.keyFile), s.hide(s.second)
	s.play(1, backup...)
	showSecond()
	s.play(0, "resume", "--yes")
	s.expectBackups(4, 0)

	// Without the key, a snapshot that was not tested is stored as unverified.
	s.interrupt(`^P4 task\.save`, backup...)
	if out := s.play(0, "resume", "--yes"); !strings.Contains(out, "Take a new backup") {
		t.Errorf("got no advice for the unverified backup:\n%s", out)
	}
	s.expectBackups(4, 2)
	showKey()

	for i, point := range []string{`^P4 task\.save`, `^P7 task\.save`, `^P4 task\.trial`, `^P3 task\.store`} {
		s.kill(point, backup...)
		s.play(0, "resume", "--yes")
		s.expectBackups(6+2*i, 2)
	}

	// The only copy outlasts its run, also before its test restore, and a later backup replaces it.
	s.kill(`^P1 task\.trial`, backup...)
	if out := s.abort(); !strings.Contains(out, "snapshot.db.first.packed") {
		t.Errorf("abort does not name the only copy:\n%s", out)
	}
	copies, _ := filepath.Glob(filepath.Join(s.state, "etcdplay", "backup", "demo", "*", "*.packed"))
	if len(copies) != 2 {
		t.Errorf("got the encrypted copies %v, want one for each destination", copies)
	}
	s.play(0, backup...)
	if left, _ := filepath.Glob(filepath.Join(s.state, "etcdplay", "[bf]*", "*")); len(left) > 0 {
		t.Errorf("after a successful backup, %v are left", left)
	}
}

func TestPlainDataOfKeys(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	s.play(0, "run", "backup", "--yes")
	s.play(0, "keys", "diff", "secret/", "--from", "latest")
	for _, from := range []string{"latest", "deletions"} {
		job := []string{"restore-keys", "--var", "prefix=secret/", "--var", "from=" + from}
		run := slices.Concat([]string{"run", "--yes"}, job)
		saved := filepath.Join(t.TempDir(), "plan.json")
		s.check(s.client.Delete(s.context(), markedKey))
		s.play(0, slices.Concat([]string{"plan", "-o", saved}, job)...)
		s.play(2, slices.Concat([]string{"run"}, job)...)
		s.play(0, "run", saved, "--yes")
		s.expectValue()

		s.check(s.client.Delete(s.context(), markedKey))
		s.kill(`^P3 task\.write`, run...)
		s.abort()
		s.kill(`^P1 task\.write`, run...)
		now, err := s.client.Put(s.context(), "later", "")
		s.check(nil, err)
		s.check(s.client.Compact(s.context(), now.Header.Revision)) // so only the run has the value
		showKey := s.hide(s.keyFile)
		if out := s.play(1, "resume", "--yes"); !strings.Contains(out, "identity_files") {
			t.Errorf("a resume without the key does not name it:\n%s", out)
		}
		showKey()
		s.play(0, "resume", "--yes")
		s.expectValue()
	}
}

func TestPlainDataOfRestore(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	s.play(0, "run", "backup", "--yes")
	name := regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]+`).FindString(s.play(0, "backups"))
	job := []string{"restore-v3", "--var", "snapshot=" + name, "--var", "even_if_healthy=true"}
	confirm := []string{"--yes", "--confirm", "replace the living cluster"}
	run, resume := slices.Concat([]string{"run"}, job, confirm), slices.Concat([]string{"resume"}, confirm)

	saved := filepath.Join(t.TempDir(), "plan.json")
	s.play(0, slices.Concat([]string{"plan", "-o", saved}, job)...)
	s.play(2, slices.Concat([]string{"run", "--yes"}, job)...)
	s.expectOnlyMemberData("a declined restore")

	// An abort needs no backup, not even to settle the copy that was under way.
	s.kill(`^P4 task\.send`, run...)
	showKey := s.hide(s.keyFile)
	s.abort()
	showKey()
	s.expectOnlyMemberData("an aborted restore")

	// A resume fetches the backup again. It does without it once the hosts have its data, and does not try in later phases.
	s.interrupt(`^P1 task\.send`, slices.Concat([]string{"run", saved}, confirm)...)
	s.kill(`^P3 task\.restore`, resume...)
	defer s.hide(s.keyFile)()
	s.kill(`^P7 task\.halt`, resume...)
	if out := s.play(0, resume...); strings.Contains(out, "needed again") {
		t.Errorf("the backup was fetched although the hosts have its data:\n%s", out)
	}
	s.expectValue()
	s.expectOnlyMemberData("a restore")
}

func TestPlainDataOfSalvage(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	host, err := s.box.Host(s.context(), "demo-etcd-1")
	s.check(nil, err)
	s.check(nil, host.Units().Stop(s.context(), sandbox.Unit))
	s.check(nil, host.Remove(s.context(), sandbox.DataDir+"/member/snap/db", false))
	s.check(nil, os.WriteFile(filepath.Join(s.box.HostRoot("demo-etcd-1"), sandbox.DataDir, "member/snap/db"), make([]byte, 32<<10), 0o600))
	s.play(7, "check")

	saved := filepath.Join(t.TempDir(), "plan.json")
	confirm := []string{"--yes", "--confirm", "use the salvaged data"}
	s.play(0, "plan", "restore-v3", "--var", "salvage=demo-etcd-1", "-o", saved)
	s.kill(`^P3 task\.send`, slices.Concat([]string{"run", saved}, confirm)...)
	s.play(0, slices.Concat([]string{"resume"}, confirm)...)
	s.expectValue()
	s.expectOnlyMemberData("a salvage")
}

// TestPlainDataOfRehearsal has a real cluster without authentication, whose rehearsal must not be as open.
func TestPlainDataOfRehearsal(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	s.play(0, "run", "backup", "--yes")
	s.play(0, "rehearse", "snapshot-v3", "--snapshot", "latest")
	s.play(0, "rehearse", "restore-v3", "--var", "snapshot=latest", "--var", "even_if_healthy=true")
	if out := s.play(2, "rehearse", "enable-auth", "--snapshot", "latest"); !strings.Contains(out, "without a snapshot") {
		t.Errorf("got no refusal of an open sandbox:\n%s", out)
	}
}

// tryJob is abortJob, and then runs the job to its end.
func (s *marked) tryJob(point string, job ...string) {
	s.t.Helper()
	s.play(0, s.abortJob(point, job...)...)
	s.expectOnlyMemberData(job[0])
	s.expectValue()
}

// abortJob plans a job, declines it, and kills and aborts it at a point. It returns the command that runs the job.
func (s *marked) abortJob(point string, job ...string) (run []string) {
	s.t.Helper()
	job, confirm := job[:indexOrEnd(job, "--confirm")], job[indexOrEnd(job, "--confirm"):]
	run = slices.Concat([]string{"run", "--yes"}, job, confirm)
	s.play(0, append([]string{"plan"}, job...)...)
	s.play(2, append([]string{"run"}, job...)...)
	s.kill(point, run...)
	s.abort()
	s.expectOnlyMemberData("the abort of " + job[0])
	return run
}

func indexOrEnd(words []string, word string) int {
	return slices.Index(append(slices.Clip(words), word), word)
}

func TestPlainDataOfUpkeep(t *testing.T) {
	t.Parallel()
	s := newMarkedOn(t, sandbox.Options{Members: 3})
	s.check(s.client.Put(s.context(), "filler", strings.Repeat("x", 1<<20)))
	s.check(s.client.Delete(s.context(), "filler"))
	s.tryJob(`^P4 task\.node_trial`, "snapshot-v3")
	s.tryJob(`^P4 .*task\.shrink`, "defrag", "--var", "offline=true", "--var", "min_free=0", "--var", "members=demo-etcd-2")
	s.tryJob(`^P4 .*/task\.move$`, "move-data", "--var", "to=/var/lib/etcd-moved", "--var", "members=demo-etcd-2")
}

func TestPlainDataOfUpgrade(t *testing.T) {
	t.Parallel()
	programtest.Etcd(t, "3.7")
	folder := filepath.Join(t.TempDir(), "releases")
	versions, err := programtest.LinkReleases(folder)
	if err != nil {
		t.Fatal(err)
	}
	s := newMarkedOn(t, sandbox.Options{Members: 1, Debian: true, Etcd: filepath.Join(folder, versions["3.6"], "etcd")})
	s.tryJob(`^P4 .*task\.node_trial`, "upgrade", "--var", "to="+versions["3.7"], "--var", "source="+folder+"/{version}/etcd", "--var", "allow_downtime=true")
}

func TestPlainDataOfRecovery(t *testing.T) {
	t.Parallel()
	s := newMarkedOn(t, sandbox.Options{Members: 3})
	for _, host := range []string{"demo-etcd-2", "demo-etcd-3"} {
		s.check(nil, s.box.StopHost(s.context(), host))
	}
	s.tryJob(`^P4 .*task\.restore\[`, "recover-quorum-v3", "--var", "lost=demo-etcd-2,demo-etcd-3", "--confirm", "lose 0 revisions or more", "--confirm", "lose 0 revisions")
}

func TestPlainDataOfMove(t *testing.T) {
	t.Parallel()
	s := newMarkedOn(t, sandbox.Options{Members: 1, Spares: 1})
	s.play(0, s.abortJob(`^P4 .*task\.add$`, "move-cluster", "--var", "to=demo-etcd-2",
		"--var", "wait_for_clients=1m", "--var", "ignore_clients="+filepath.Base(os.Args[0]))...)
	s.expectOnlyMemberData("a move")
}

// TestPlainDataOfV2 has the value in both stores. The job also runs join-member-v2. An abort leaves the survivor stopped, so
// the run that ends has a cluster of its own.
func TestPlainDataOfV2(t *testing.T) {
	t.Parallel()
	etcd := programtest.Etcd(t, "3.4")
	loseQuorum := func() *marked {
		s := newMarkedOn(t, sandbox.Options{Members: 3, API: 2, Etcd: etcd})
		v := &v2{s: s.scenario, etcdctl: filepath.Join(filepath.Dir(etcd), "etcdctl")}
		s.check(v.ctl("demo-etcd-1", "set", "/marked", s.mark))
		s.check(nil, s.box.StopHost(s.context(), "demo-etcd-3"))
		s.check(nil, s.box.Wreck(s.context(), "demo-etcd-2"))
		return s
	}
	run := loseQuorum().abortJob(`^P4 task\.backup`, "force-new-cluster-v2",
		"--var", "survivor=demo-etcd-1", "--var", "lost=demo-etcd-3", "--var", "rejoin=demo-etcd-2", "--confirm", "demo goes on with demo-etcd-1")
	s := loseQuorum()
	s.play(0, run...)
	s.expectOnlyMemberData("a forced cluster")
	s.expectValue()
}
