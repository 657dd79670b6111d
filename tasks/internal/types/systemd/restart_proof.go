package systemd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// A restarted member can serve although the job has gone wrong: a setting has not arrived, or only the unchanged
// leader still connects to it. So the process has to prove its restart. What it shows to be false fails the task, and
// the playbook's rescue puts the old settings back. What cannot be read is only a warning, and undoes nothing.

// restartProof is what a restarted member has to show.
type restartProof struct {
	engine.Look
	before  processState
	written []string // the flags that the run has written since the last start
}

// unproved is the error of a proof that cannot be read, with the reason.
type unproved string

func (why unproved) Error() string { return string(why) }

// proveRestart verifies the etcd that the task has just started, if the run has stopped it before.
func proveRestart(ctx context.Context, l engine.Look) error {
	steps, err := l.Earlier()
	if err != nil {
		return err
	}
	proof, isRestart := recallRestart(steps)
	if !isRestart {
		return nil
	}
	proof.Look = l
	if end, ok := ctx.Deadline(); ok { // a proof that takes too long must not fail the task
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)*3/4)
		defer cancel()
	}
	err = proof.run(conn.Afresh(ctx))
	if why, is := errors.AsType[unproved](err); is && !errors.Is(ctx.Err(), context.Canceled) {
		l.Warn("The restart of etcd on "+l.Host.Name()+" is not fully verified", engine.Capitalize(string(why))+". Nothing is undone because of that.")
		return nil
	}
	return err
}

// recallRestart returns what the steps of a run on one host ask of the start with which they end. isRestart is false
// unless they have stopped an etcd that was running, and left its data and its membership alone.
func recallRestart(steps []engine.Step) (proof restartProof, isRestart bool) {
	for _, s := range steps {
		switch s.Purpose {
		case engine.RunsUnit:
			var state memberState
			if json.Unmarshal(s.State, &state) != nil || !state.Member {
				continue
			}
			if state.Stops {
				proof.before, isRestart = state.Process, true
			}
			if state.Starts && isGiven(s.Results, "changed") { // an earlier start, which is done
				proof, isRestart = restartProof{}, false
			}
		case engine.EditsSettings:
			if isGiven(s.Results, "settings") {
				proof.written = lists.Union(proof.written, lists.Map(s.Results.GetAttr("settings").AsValueSlice(), cty.Value.AsString))
			}
		case engine.RevertsSettings:
			proof.written = nil
		case engine.MovesData:
			isRestart = false
		}
	}
	if slices.Contains(proof.written, "initial-cluster") { // its peers may have other addresses now
		proof.before.Peers = peerLinks{}
	}
	return proof, isRestart
}

func (r restartProof) run(ctx context.Context) error {
	u, p, err := r.awaitProcess(ctx)
	if err != nil {
		return err
	}
	var notShown error
	for _, check := range []func(context.Context, conn.Unit, proc.Process) error{r.checkData, r.checkSettings, r.checkPeers} {
		err := check(ctx, u, p)
		if _, is := errors.AsType[unproved](err); err != nil && !is {
			return err
		}
		notShown = cmp.Or(notShown, err)
	}
	return notShown
}

// awaitProcess waits until etcd has opened its database. A unit that does not wait for etcd is active before that.
func (r restartProof) awaitProcess(ctx context.Context) (u conn.Unit, found proc.Process, err error) {
	err = engine.Poll(ctx, steadyFor, func(ctx context.Context) (bool, error) {
		now, p, err := findMemberProcess(ctx, r.Look)
		switch {
		case err != nil:
			return false, err
		case p != nil && p.Database.Inode != 0:
			u, found = now, *p
			return true, nil
		case r.before.Database == "", stateOf(now).phase() != running:
			return false, engine.ErrStop
		}
		return false, nil
	})
	if err != nil {
		return u, found, unproved("no etcd process with an open database is visible in /proc, so its settings, data and peer connections are not known")
	}
	return u, found, nil
}

// checkData accepts the database from before the restart, or the one that the settings now name.
func (r restartProof) checkData(ctx context.Context, u conn.Unit, p proc.Process) error {
	if describeDatabase(p) == r.before.Database {
		return nil
	}
	next, err := etcdunit.ReadUnmasked(ctx, r.Host, u, r.Cluster.Unit)
	if err != nil {
		return unproved(err.Error())
	}
	dir, _ := next.DataDir()
	expected := path.Join("/", cmp.Or(dir.Value, r.Cluster.DataDir), rawformat.DatabaseFile)
	info, err := conn.Follow(ctx, r.Host, expected)
	switch {
	case describeDatabase(p) == expected, err == nil && info.Inode == p.Database.Inode:
		return nil
	case r.before.Database == "":
		return unproved("it is not known which database etcd had open before")
	}
	return fmt.Errorf("after its restart, etcd on %s has %s open instead of %s", r.Host.Name(), describeDatabase(p), r.before.Database)
}

func (r restartProof) checkSettings(ctx context.Context, u conn.Unit, p proc.Process) error {
	if len(r.written) == 0 {
		return nil
	}
	next, nextErr := etcdunit.ReadUnmasked(ctx, r.Host, u, r.Cluster.Unit)
	now, nowErr := etcdunit.ReadProcess(ctx, r.Host, p)
	if err := cmp.Or(nextErr, nowErr); err != nil {
		return unproved(err.Error())
	}
	wanted, places := map[string]string{}, []string{}
	for _, flag := range r.written {
		set, why := next.Setting(flag)
		if why != "" {
			return unproved(why)
		}
		wanted[flag], places = set.Value, lists.AppendNew(places, cmp.Or(set.At, "the unit's files"))
	}
	wrong, unread := compareSettings(wanted, p, now)
	switch {
	case len(wrong) > 0:
		return fmt.Errorf("after its restart, etcd on %s does not run with the settings that the job wrote: %s. Check what hides or overrides them in %s, such as a comment that ends with a backslash, or a wrapper",
			r.Host.Name(), strings.Join(wrong, "; "), strings.Join(places, ", "))
	case unread != "":
		return unproved(unread)
	}
	return nil
}

// reconnectFor is the time between two surveys while connections are missing. etcd dials ten times a second.
const reconnectFor = 4 * time.Second

// checkPeers waits until the member has its connections again. Only those count that two readings show, since a
// connection whose TLS handshake fails is open for a moment, too.
func (r restartProof) checkPeers(ctx context.Context, _ conn.Unit, last proc.Process) error {
	if r.before.Database == "" {
		return unproved("the process could not be read before the restart, so its peer connections cannot be compared")
	}
	lost := r.before.Peers.listLost(peerLinks{})
	surveyed, timesServing := time.Now(), 0
	for pause := 20 * time.Millisecond; len(lost) > 0; pause = min(2*pause, steadyFor) {
		if timesServing == 3 {
			return fmt.Errorf("after its restart, etcd on %s lacks the peer connections %s, which it had before. It may serve now, but not after the next change of the leader. "+
				"Check the peer certificates, the names that peers allow, and firewalls; `journalctl -u %s` on both hosts has etcd's reason", r.Host.Name(), strings.Join(lost, ", "), r.Cluster.Unit)
		}
		if time.Since(surveyed) > reconnectFor {
			serves, err := r.askMembers(ctx)
			if err != nil {
				return err
			}
			if serves {
				timesServing++
			}
			surveyed = time.Now()
			r.Say("waiting for the peer connections %s", strings.Join(lost, ", "))
		}
		engine.Sleep(ctx, pause)
		_, p, err := findMemberProcess(conn.Afresh(ctx), r.Look)
		if err != nil || p == nil || ctx.Err() != nil {
			return unproved("the peer connections " + strings.Join(lost, ", ") + " were not seen again")
		}
		steady := lists.Filter(p.Connections, func(c proc.Link) bool { return slices.Contains(last.Connections, c) })
		lost, last = r.before.Peers.listLost(countLinks(r.Look, steady)), *p
	}
	return nil
}

// askMembers reports whether the restarted member answers. The error says that another member may be the reason
// for a missing connection.
func (r restartProof) askMembers(ctx context.Context) (answers bool, err error) {
	r.Quiet = time.Time{}
	c := etcdclient.Survey(ctx, r.Look, r.Cluster.Endpoints)
	if !c.Known {
		return false, unproved("some peer connections are missing, and no member answers")
	}
	for _, m := range c.Members {
		switch {
		case m.Host == r.Host.Name():
			answers = m.Endpoint != ""
		case m.Health != world.Healthy:
			return false, unproved("some peer connections are missing, perhaps because " + m.Label() + " is not healthy")
		}
	}
	return answers, nil
}
