package check

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/configure"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/datatrial"
	"github.com/etcdplay/etcdplay/tasks/internal/lineage"
	"github.com/etcdplay/etcdplay/tasks/snapshot"
)

// Evidence is what a host shows of why no member serves there. What could not be read is zero.
type Evidence struct {
	configure.StartProblems
	Data *snapshot.Holdings // nil if it was not read

	RestoredBy string   // the run that has made the data from a snapshot
	Forked     bool     // the cluster lacks the last write in Data; unless a member runs on it, only if it has passed that revision
	ReadOnly   bool     // the file system of the data is mounted so
	Unowned    string   // a file of the data that belongs to another user than etcd's
	Frozen     bool     // the process was stopped by a signal, and has not ended
	Listening  string   // an address of its member at which something accepts connections
	Unreached  []string // the other hosts at whose peer URLs it gets no connection

	history lineage.Comparison // of Data with the cluster, if that has a quorum
	trial   datatrial.Result   // see needsTrial
}

const (
	// suspectTimeout limits the observation of the hosts on which no member serves.
	suspectTimeout = 18 * time.Second
	// mostPageBytes is the size of the largest database whose pages can be read in that time.
	mostPageBytes = 3 << 30
)

// observeSuspects sets the Evidence of the hosts on which no member serves, so a healthy cluster has
// none. With doubted, the others say whether their data was restored.
func observeSuspects(ctx context.Context, l engine.Look, c world.Cluster, hosts []HostFacts, doubted bool, o Options) {
	ctx, cancel := context.WithTimeout(ctx, suspectTimeout)
	defer cancel()
	var all sync.WaitGroup
	defer all.Wait()
	isDown := func(h HostFacts) bool {
		m := c.OnHost(h.Host)
		return !c.Known || m == nil || m.Health != world.Healthy
	}
	compares := slices.ContainsFunc(hosts, func(h HostFacts) bool { return isDown(h) || h.details().isApart })
	for i := range hosts {
		h := &hosts[i]
		m, serves := c.OnHost(h.Host), !isDown(*h)
		// The log of the leader matters if a member may have to join, or if it is too short for the revision.
		// Entries that are no writes can hide that, so a check of all data reads it in any case.
		sendsLog := serves && m.ID == c.Leader && !o.SkipData && (o.Hash || c.Budget().Healthy < len(hosts) || uint64(m.Revision) > m.Applied)
		suspect := !serves || doubted
		if h.Why != "" || h.Manager != "" || h.start == nil || !suspect && !sendsLog && !compares {
			continue
		}
		r, err := l.At(ctx, h.Host)
		if err != nil {
			continue // it was read a moment ago, and the next check says why
		}
		d := h.details()
		startProbes := func(probes func(conn.Reader)) { all.Go(func() { d.runProbes(ctx, r, probes) }) }
		if compares || suspect {
			startProbes(func(r conn.Reader) { h.readClues(ctx, r, o.Hosts[i], suspect) })
		}
		if sendsLog && h.DataDir != "" {
			all.Go(func() { h.logLacksWrites = lacksWritesInLog(ctx, r, h) })
		}
		if !suspect {
			continue
		}
		e := &Evidence{}
		h.Evidence = e
		// Whatever cannot be read proves nothing, and the rest still counts.
		if h.DataDir != "" {
			all.Go(func() { e.RestoredBy, _ = snapshot.FindRestorer(ctx, r, h.DataDir) })
		}
		if serves {
			continue
		}
		e.Frozen = h.seen().IsFrozen()
		startProbes(func(r conn.Reader) { e.StartProblems, _ = configure.FindStartProblems(ctx, r, *h.start) })
		all.Go(func() { e.Listening, e.Unreached = dialMembers(ctx, r, o.Hosts, 3*dialTimeout) }) // a busy host is not cut off
		if h.DataDir == "" {
			continue
		}
		startProbes(func(r conn.Reader) { e.readHost(ctx, r, h) })
		if !o.SkipData {
			all.Go(func() {
				e.Data = readData(ctx, r, h)
				if complete, o := c.Complete(), h.outline(); c.Known && len(complete) > 0 && o != nil && o.LastPut != nil {
					isUsed := e.Data.Locked && c.OnHost(h.Host) != nil // so its revision is not compared as that of a copy
					e.Forked = !slices.ContainsFunc(complete, func(m world.Member) bool {
						lacks, isBehind := etcd.FindWrite(ctx, l, m.Endpoint, *o.LastPut)
						return !lacks && (!isBehind || !isUsed)
					})
				}
				e.history = h.compareHistory(ctx, l, c, r)
			})
		}
	}
}

// lacksWritesInLog reads the data of a leader, unless it has a raft snapshot. Until the first one, a new member
// gets nothing but the log. A restored cluster has one from its beginning.
func lacksWritesInLog(ctx context.Context, r conn.Reader, h *HostFacts) bool {
	files, err := r.ReadDir(ctx, path.Join(h.DataDir, "member/snap"))
	if err != nil || slices.ContainsFunc(files, func(f conn.Info) bool { return path.Ext(f.Path) == ".snap" }) {
		return false
	}
	d := readData(ctx, r, h)
	return d != nil && d.LogLacksWrites
}

// readData reads log and database of a host; nil if that is not possible.
func readData(ctx context.Context, r conn.Reader, h *HostFacts) *snapshot.Holdings {
	db, _ := r.Stat(ctx, path.Join(h.DataDir, "member/snap/db")) // one that is missing has no size
	for try := 1; ; try++ {
		data, err := snapshot.ReadHoldings(ctx, r, h.DataDir, h.findDirs().WAL, db.Size > mostPageBytes)
		if err != nil {
			return nil
		}
		if !data.Locked || !h.Loops || try == 3 { // an etcd that ends after each start has the lock for a moment
			return &data
		}
	}
}

// hostScript prints two lines: the options of the file system of the data directory $1, and a file of the data
// that does not belong to the user $2.
const hostScript = `d=$SANDBOX_ROOT$1
echo "$(findmnt -no OPTIONS -T "$d" 2>/dev/null | tail -n 1)"
[ -n "$SANDBOX_ROOT" ] || [ -z "$2" ] || find -H "$d" -maxdepth 3 \( -path "$d" -o -path "$d/member" -o -path "$d/member/*" \) ! -user "$2" -print 2>/dev/null | head -n 1`

// readHost reads the disk and the owner of the data.
func (e *Evidence) readHost(ctx context.Context, r conn.Reader, h *HostFacts) {
	user := h.start.User()
	if user == "root" || user == "0" { // who may use all files
		user = ""
	}
	said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", hostScript, "sh", h.DataDir, user}})
	lines := strings.Split(string(said.Stdout), "\n")
	if err != nil || len(lines) < 2 {
		return
	}
	e.ReadOnly = slices.Contains(strings.Split(lines[0], ","), "ro")
	if lines[1] != "" {
		e.Unowned = fmt.Sprintf("%s does not belong to the user %s", lines[1], user)
	}
}

// observation returns the Evidence of the host; zero if there is none.
func (h *HostFacts) observation() Evidence {
	if h == nil || h.Evidence == nil {
		return Evidence{}
	}
	return *h.Evidence
}

// outline returns what the database on the host says; nil if that is not known.
func (h *HostFacts) outline() *snapshot.Outline {
	if d := h.observation().Data; d != nil {
		return d.Outline
	}
	return nil
}
