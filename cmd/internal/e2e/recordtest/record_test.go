// Package recordtest runs the command record beside a writer on genuine etcd, and breaks the recorder, the cluster or
// a backup destination. Then it compares each stored revision with the cluster's own history: a chain is complete, or
// its gap was reported. It reads segments as the manual describes them, and knows nothing of how they are written.
//
// Begin reading with TestRecording.
package recordtest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/s3test"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

func TestRecording(t *testing.T) {
	t.Parallel()
	for _, scenario := range []struct {
		name    string
		options sandbox.Options
		run     func(*cluster)
	}{
		{"killed", sandbox.Options{}, killRecorder},
		{"members", sandbox.Options{Spares: 1}, breakMembers},
		{"compactions", sandbox.Options{}, compact},
		{"destinations", sandbox.Options{}, breakDestinations},
		{"two-recorders", sandbox.Options{}, runTwoRecorders},
		{"restored", sandbox.Options{}, restoreByPlaybook},
		{"recovered", sandbox.Options{}, recoverQuorum},
		{"restored-by-hand", sandbox.Options{}, restoreByHand},
		{"large-revisions", sandbox.Options{Members: 1}, deleteManyKeys},
		{"corrupt-member", sandbox.Options{}, corruptMember},
		{"emptied", sandbox.Options{}, emptyDisks},
		{"returned", sandbox.Options{}, returnRecordedData},
		{"returned-unrecorded", sandbox.Options{Members: 1}, returnUnrecordedData},
		{"odd-member", sandbox.Options{}, backUpOddMember},
		{"sound-data", sandbox.Options{Spares: 1}, keepDataSound},
		{"secured", sandbox.Options{TLS: true, Auth: true}, changeCredentials},
	} {
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			sample.Each(t, "etcd", []string{"3.4", "3.5", "3.6", "3.7"}, func(t *testing.T, release string) {
				conntest.SkipSlow(t, "starts a cluster")
				c := newCluster(t, release, scenario.options)
				c.startWriter()
				scenario.run(c)
			})
		})
	}
}

// killRecorder also hits the first backup, and the merging of segments.
func killRecorder(c *cluster) {
	random := rand.New(rand.NewPCG(sample.Hash(sample.Seed(), c.t.Name()), 0))
	for range 12 {
		r := c.startRecorder("state")
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		r.kill()
	}
	r := c.startRecorder("state")
	c.awaitRestorable()
	if out, code := c.try("record"); code == 0 || !strings.Contains(out, "Another recorder is running") {
		c.t.Errorf("a second recorder with the same state directory: exit code %d\n%s", code, out)
	}
	c.finish(r)
	c.expectChains("disk", "start")

	c.etcdplay("record", "--end")
	if got := c.listRanges("disk"); got[len(got)-1].State != "ended" {
		c.t.Errorf("after record --end: got the ranges %+v, want the last one ended", got)
	}
}

func breakMembers(c *cluster) {
	r := c.startRecorder("state")
	c.awaitRestorable()

	leader := c.findLeader()
	c.check(c.box.StopHost(c.context(), leader))
	c.awaitRestorable()
	c.check(c.box.StartHost(c.context(), leader))
	c.check(c.box.WaitReady(c.context(), leader))

	frozen := r.findWatched()
	pid := c.findProcess(frozen)
	c.check(syscall.Kill(pid, syscall.SIGSTOP))
	began := time.Now()
	c.await("the recorder watches another member", func() bool { return r.findWatched() != frozen })
	c.t.Logf("the recorder has left the frozen member after %s", time.Since(began).Round(time.Second/10))
	c.check(syscall.Kill(pid, syscall.SIGCONT))
	c.awaitRestorable()

	failed := r.findWatched()
	c.check(c.box.Wreck(c.context(), failed))
	c.etcdplay("run", "replace-member", "--yes", "--var", "failed="+failed, "--var", "replacement=demo-etcd-4")
	c.finish(r)
	c.expectChains("disk", "start")
}

func compact(c *cluster) {
	r := c.startRecorder("state")
	for range 3 {
		c.compact(c.awaitRestorable())
	}
	c.awaitRestorable()
	c.expectChains("disk", "start")

	r.stop()
	c.compact(c.write())
	r = c.startRecorder("state")
	c.awaitNotice("failure", "has a gap after revision")
	c.awaitRestorable()
	c.expectChains("disk", "start", "compacted")

	// These race with the watch, also while it catches up, so each may open a gap or not.
	for range 3 {
		r.signal(syscall.SIGSTOP)
		revision := c.write()
		c.witness()
		r.signal(syscall.SIGCONT)
		c.compact(revision)
		c.awaitRestorable()
	}
	c.finish(r)
	if gaps, chains := strings.Count(c.readLog(), "has a gap after revision"), len(c.readChains("disk")); gaps < chains-1 {
		c.t.Errorf("got %d chains, but only %d reported gaps", chains, gaps)
	}
}

// breakDestinations holds that a failing destination loses nothing, and does not delay the other one.
func breakDestinations(c *cluster) {
	storage := c.addStorage()
	r := c.startRecorder("state")
	c.awaitRestorable()

	storage.Fail(s3test.Full())
	c.awaitNotice("failure", "not being stored in s3")
	c.awaitRestorableIn("disk", c.write())
	r.kill()
	r = c.startRecorder("state")
	storage.Heal()
	c.awaitRestorable()

	r.signal(syscall.SIGSTOP) // or it could create the directory again between the two steps
	disk := filepath.Join(c.dir, "backups")
	c.check(os.Rename(disk, disk+".away"))
	c.check(os.WriteFile(disk, nil, 0o600))
	r.signal(syscall.SIGCONT)
	c.awaitNotice("failure", "not being stored in disk")
	c.check(os.Remove(disk))
	c.check(os.Rename(disk+".away", disk))
	c.awaitNotice("end", "being stored in disk again")
	c.finish(r)
	c.expectChains("disk", "start")
	c.expectChains("s3", "start")
}

func runTwoRecorders(c *cluster) {
	first, second := c.startRecorder("state"), c.startRecorder("other-state")
	c.etcdplay("run", "backup", "--yes") // beside those of the recorders, and in the state directory of one
	c.await("both chains can be restored", func() bool {
		ranges := c.listRanges("disk")
		return len(ranges) == 2 && ranges[0].Backup != "" && ranges[1].Backup != ""
	})
	first.stop()
	c.finish(second)
	c.expectChains("disk", "start", "start")
}

// restoreByPlaybook leaves the former ID in the inventory that the recorder has read.
func restoreByPlaybook(c *cluster) {
	stateID := func() string { return fmt.Sprintf("\n  id = \"%x\"", c.readHeader().ClusterId) }
	former := stateID()
	c.editInventory(`cluster "demo" {`, `cluster "demo" {`+former)
	r := c.startRecorder("state")
	c.awaitRestorable()
	c.endHistory()
	c.etcdplay("run", "restore-v3", "--yes", "--var", "snapshot=latest", "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
	c.beginHistory()
	c.awaitNotice("failure", "the cluster got another ID")
	c.awaitRestorable()

	r.kill()
	r = c.startRecorder("state")
	c.awaitRestorable()
	r.stop()
	c.editInventory(former, stateID())
	c.finish(c.startRecorder("state"))
	c.expectChains("disk", "start", "cluster")
}

// recoverQuorum keeps the cluster's ID and raises the revision. The recorder goes on, and nothing counts as lost.
func recoverQuorum(c *cluster) {
	r := c.startRecorder("state")
	c.awaitRestorable()
	c.endHistory()
	c.etcdplay("sandbox", "wreck", "demo-etcd-2,demo-etcd-3", "--dir", c.box.Dir)
	c.etcdplay("run", "recover-quorum-v3", "--yes", "--confirm", "lose 0 revisions")
	c.beginHistory()
	c.awaitRestorable()
	c.expectLoss(false)
	c.finish(r)
	c.expectChains("disk", "start", "compacted")
}

// restoreByHand keeps the cluster's ID, so that the same revisions get other contents.
func restoreByHand(c *cluster) {
	r := c.startRecorder("state")
	c.awaitRestorable()
	snapshot, id := c.saveSnapshot(), c.readHeader().ClusterId
	c.awaitRestorable()
	c.endHistory()
	c.restoreSnapshot(snapshot)
	c.awaitNotice("failure", "the cluster lost recorded writes")
	c.beginHistory()
	if now := c.readHeader().ClusterId; now != id {
		c.t.Fatalf("the restore has changed the ID from %x to %x", id, now)
	}
	c.awaitRestorable()

	// The recorder does not see the revision go back this time.
	r.stop()
	reached := c.endHistory()
	c.restoreSnapshot(snapshot)
	c.beginHistory()
	c.await("the new history is longer", func() bool { return c.write() > reached })
	r = c.startRecorder("state")
	c.awaitNotice("failure", "has other changes than were recorded")
	c.finish(r)
	c.expectChains("disk", "start", "lost", "lost")
}

func changeCredentials(c *cluster) {
	r := c.startRecorder("state")
	c.awaitRestorable()
	c.await("the first backup has ended", func() bool { return strings.Contains(c.readLog(), "The backup is stored") })
	_, err := c.client.UserAdd(c.context(), "app", "a-password")
	c.check(err)
	c.await("a backup has the new user", func() bool {
		_, after, _ := strings.Cut(c.readLog(), "users or roles may have changed")
		return strings.Contains(after, "The backup is stored")
	})

	// The next connection has to read the certificate again. The restart also ends the member's simple tokens.
	c.stopWriter()
	_, file, _ := c.box.ClientFiles()
	certificate, err := os.ReadFile(file)
	c.check(err)
	c.check(os.WriteFile(file, []byte("expired"), 0o600))
	c.check(c.box.Kill(c.context(), r.findWatched()))
	c.awaitNotice("failure", "The cluster is not being recorded")
	c.check(os.WriteFile(file, certificate, 0o600))
	c.awaitNotice("end", "being recorded again")
	c.connect()
	c.startWriter()
	c.finish(r)
	c.expectChains("disk", "start")
}
