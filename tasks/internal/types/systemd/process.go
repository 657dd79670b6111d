package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// processState is what the etcd of a member had open before a task stopped it. It comes from /proc, and from no
// reading of units or scripts.
type processState struct {
	Database string    `json:"database,omitempty"` // see describeDatabase; "" if no process was seen
	Peers    peerLinks `json:"peers,omitzero"`

	ephemeral string // why a stop would delete the data
	elsewhere bool   // the database is not the one in the cluster's data directory
}

// listPatience limits the list of processes, since one that waits for a dead disk can block its reader.
const listPatience = 15 * time.Second

// readProcesses reads a unit and all etcd processes of its host in one round trip.
func readProcesses(ctx context.Context, r conn.Reader, unit string) (conn.Unit, proc.Host, error) {
	var seen proc.Host
	var listErr error
	var listing sync.WaitGroup
	listing.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, listPatience)
		defer cancel()
		seen, listErr = proc.List(ctx, present{r, new(bool)})
	})
	u, err := r.Unit(ctx, unit)
	listing.Wait()
	return u, seen, cmp.Or(err, listErr)
}

// findMemberProcess returns the etcd that the cluster's unit runs; nil if none is seen. Unlike
// etcdunit.Start.FindProcess, it relies on no file of the unit, because its callers verify what those files claim.
func findMemberProcess(ctx context.Context, l engine.Look) (conn.Unit, *proc.Process, error) {
	u, seen, err := readProcesses(ctx, l.Host, l.Cluster.Unit)
	all := seen.Processes
	i := slices.IndexFunc(all, func(p proc.Process) bool { return p.BelongsTo(u) })
	if i < 0 && stateOf(u).phase() != stopped { // a daemon may run a container for the unit
		i = slices.IndexFunc(all, func(p proc.Process) bool {
			listens := func(url string) bool { return inspect.Covers(p.Listeners, url) }
			isOnlyCandidate := len(all) == 1 && slices.ContainsFunc(l.Cluster.PeerURLs[l.Host.Name()], listens)
			return p.Contained && (p.DataDir() == l.Cluster.DataDir || isOnlyCandidate)
		})
	}
	if i < 0 {
		return u, nil, err
	}
	return u, &all[i], err
}

// observeProcess returns the zero state if it sees no etcd with a database. A stop must stay possible then.
func observeProcess(ctx context.Context, l engine.Look) processState {
	u, p, _ := findMemberProcess(ctx, l)
	if p == nil || p.Database.Inode == 0 {
		return processState{}
	}
	s := processState{Database: describeDatabase(*p), Peers: countLinks(l, p.Connections), ephemeral: etcdunit.WhyEphemeral(ctx, l.Host, u, *p)}
	if p.DataDir() == "" || p.DataDir() == l.Cluster.DataDir {
		return s
	}
	expected, err := l.Host.Stat(ctx, path.Join("/", l.Cluster.DataDir, rawformat.DatabaseFile)) // a link may lead to the same file
	isOtherFile := err == nil && !expected.IsLink() && expected.Inode != 0 && expected.Inode != p.Database.Inode
	if isOtherFile || errors.Is(err, fs.ErrNotExist) {
		s.elsewhere = wouldReopen(ctx, l.Host, *p)
	}
	return s
}

// wouldReopen reports whether the database of a process is still where its settings say. If somebody has moved or
// deleted it, setting aside what is in its place is right.
func wouldReopen(ctx context.Context, r conn.Reader, p proc.Process) bool {
	now, err := etcdunit.ReadProcess(ctx, r, p)
	if err != nil || p.Database.Hidden {
		return false
	}
	dir := now.Value("data-dir")
	if !p.Contained { // else it is a path of the host already
		dir = p.HostPath(etcdflags.Effective(now.Value, "data-dir"))
	}
	info, err := r.Stat(ctx, path.Join("/", dir, rawformat.DatabaseFile))
	return err == nil && info.Inode == p.Database.Inode
}

// describeDatabase returns the path of the open database on the host, or else in the container.
func describeDatabase(p proc.Process) string {
	return cmp.Or(p.HostPath(p.Database.Path), p.Database.Path+" in its container")
}

// guardStop returns v, unless the process must not be stopped. Then the other checks have judged the wrong data, and
// their advice is left out. masks says that the stop is a mask, after which playbooks set the data directory aside.
func (s processState) guardStop(v world.Verdict, host string, masks bool) world.Verdict {
	switch {
	case s.ephemeral != "":
		v.Checks = []world.Check{{
			ID: "keeps-data", Text: fmt.Sprintf("stopping etcd on %s would delete its data: %s", host, s.ephemeral),
			Help: "take a backup now. Then, one member at a time, stop etcd by hand, give it a persistent data directory, and replace the member",
		}}
	case s.elsewhere && masks:
		v.Checks = []world.Check{{
			ID: "keeps-data", Text: fmt.Sprintf("etcd on %s has %s open, which is not in the data directory that etcdplay would set aside", host, s.Database),
			Help: "point both etcd's settings and data_dir in the inventory to the directory that etcd really uses",
		}}
	}
	return v
}

// compareSettings returns how the settings of a process differ from the wanted ones, where "" means none. unread says
// why some cannot be compared.
func compareSettings(wanted map[string]string, p proc.Process, now etcdunit.Start) (wrong []string, unread string) {
	for _, flag := range slices.Sorted(maps.Keys(wanted)) {
		want := wanted[flag]
		got, why := now.Setting(flag)
		hasPath := strings.Contains(want, "/") && !strings.Contains(want, "://")
		translatesPaths := p.Contained || p.Unit == "" // as the wrapper of a container or a sandbox does
		switch {
		case why != "":
			unread = why
		case got.Value == want:
		case got.Value == "":
			wrong = append(wrong, fmt.Sprintf("%s does not have %s", p, flag))
		case hasPath && translatesPaths:
		case want == "":
			wrong = append(wrong, fmt.Sprintf("%s still has %s=%s", p, flag, got.Value))
		default:
			wrong = append(wrong, fmt.Sprintf("%s has %s=%s instead of %s", p, flag, got.Value, want))
		}
	}
	return wrong, unread
}
