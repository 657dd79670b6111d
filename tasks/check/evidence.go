package check

import (
	"context"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/configure"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/snapshot"
)

// Evidence is what a host shows of why no member serves there. What could not be read is zero.
type Evidence struct {
	configure.StartProblems
	Data *snapshot.Holdings // nil if it was not read

	RestoredBy string   // the run that has made the data from a snapshot
	Forked     bool     // the cluster has passed the revision of the last write in Data, and lacks that write
	ReadOnly   bool     // the file system of the data is mounted so
	Unowned    string   // a file of the data that belongs to another user than etcd's
	Frozen     bool     // the process was stopped by a signal, and has not ended
	Listening  string   // an address of its member at which something accepts connections
	Unreached  []string // the other hosts at whose peer URLs it gets no connection
}

const (
	// evidenceTimeout limits the look at the hosts on which no member serves.
	evidenceTimeout = 18 * time.Second
	dialTimeout     = time.Second
	// mostPageBytes is the size of the largest database whose pages can be read in that time.
	mostPageBytes = 3 << 30
)

// gatherEvidence sets the Evidence of the hosts on which no member serves, so a healthy cluster has
// none. With doubted, the others say whether their data was restored.
func gatherEvidence(ctx context.Context, look engine.Look, c world.Cluster, hosts []HostFacts, doubted bool, o Options) {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	var all sync.WaitGroup
	defer all.Wait()
	isDown := func(h HostFacts) bool {
		m := c.OnHost(h.Host)
		return !c.Known || m == nil || m.Health != world.Healthy
	}
	compares := slices.ContainsFunc(hosts, isDown)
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
		r, err := look.At(ctx, h.Host)
		if err != nil {
			continue // it was read a moment ago, and the next check says why
		}
		if compares || suspect {
			all.Go(func() { h.readClues(ctx, r, o.Hosts[i], suspect) })
		}
		if sendsLog {
			all.Go(func() { h.logLacksWrites = lacksWritesInLog(ctx, r, h) })
		}
		if !suspect {
			continue
		}
		e := &Evidence{}
		h.Evidence = e
		// Whatever cannot be read proves nothing, and the rest still counts.
		all.Go(func() { e.RestoredBy, _ = snapshot.FindRestorer(ctx, r, h.DataDir) })
		if serves {
			continue
		}
		all.Go(func() { e.StartProblems, _ = configure.FindStartProblems(ctx, r, *h.start) })
		all.Go(func() { e.readHost(ctx, r, h) })
		all.Go(func() { e.dialMembers(ctx, r, o.Hosts) })
		if !o.SkipData {
			all.Go(func() {
				e.Data = readData(ctx, r, h)
				if complete, o := c.Complete(), h.outline(); c.Known && len(complete) > 0 && o != nil && o.LastPut != nil {
					e.Forked = etcd.LacksWrite(ctx, look, complete[0].Endpoint, *o.LastPut)
				}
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
	log := ""
	if set, _ := h.start.LogOutside(h.DataDir); path.IsAbs(set.Value) {
		log = path.Clean(set.Value)
	}
	db, _ := r.Stat(ctx, path.Join(h.DataDir, "member/snap/db")) // one that is missing has no size
	for try := 1; ; try++ {
		data, err := snapshot.ReadHoldings(ctx, r, h.DataDir, log, db.Size > mostPageBytes)
		if err != nil {
			return nil
		}
		if !data.Locked || !h.Loops || try == 3 { // an etcd that ends after each start has the lock for a moment
			return &data
		}
	}
}

// hostScript prints three lines: the options of the file system of the data directory $1, the state
// of the process $2, and a file of the data that does not belong to the user $3.
const hostScript = `d=$SANDBOX_ROOT$1
echo "$(findmnt -no OPTIONS -T "$d" 2>/dev/null | tail -n 1)"
echo "$(sed 's/.*) \(.\).*/\1/' "/proc/$2/stat" 2>/dev/null)"
[ -n "$SANDBOX_ROOT" ] || [ -z "$3" ] || find -H "$d" -maxdepth 3 \( -path "$d" -o -path "$d/member" -o -path "$d/member/*" \) ! -user "$3" -print 2>/dev/null | head -n 1`

// readHost reads the disk, the process and the owner of the data.
func (e *Evidence) readHost(ctx context.Context, r conn.Reader, h *HostFacts) {
	user := h.start.User()
	if user == "root" || user == "0" { // who may use all files
		user = ""
	}
	said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", hostScript, "sh", h.DataDir, strconv.Itoa(h.pid), user}})
	lines := strings.Split(string(said.Stdout), "\n")
	if err != nil || len(lines) < 3 {
		return
	}
	e.ReadOnly, e.Frozen = slices.Contains(strings.Split(lines[0], ","), "ro"), lines[1] == "T"
	if lines[2] != "" {
		e.Unowned = fmt.Sprintf("%s does not belong to the user %s", lines[2], user)
	}
}

// dialMembers connects from the host to its own addresses, and to the peer URLs of the other hosts.
func (e *Evidence) dialMembers(ctx context.Context, r conn.Reader, hosts []engine.HostSpec) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	accepting := make([]string, len(hosts))
	var all sync.WaitGroup
	for i, h := range hosts {
		urls := h.Member.PeerURLs
		if h.Name == r.Name() {
			urls = slices.Concat(urls, h.Member.ClientURLs)
		}
		all.Go(func() { accepting[i] = findListener(ctx, r, urls) })
	}
	all.Wait()
	for i, h := range hosts {
		if h.Name == r.Name() {
			e.Listening = accepting[i]
		} else if accepting[i] == "" {
			e.Unreached = append(e.Unreached, h.Name)
		}
	}
}

// findListener returns the address of the first of the URLs that accepts a connection; "" if none does.
func findListener(ctx context.Context, r conn.Reader, urls []string) string {
	for _, text := range urls {
		at, err := url.Parse(text)
		if err != nil {
			continue
		}
		if c, err := r.Dial(ctx, at.Host); err == nil {
			_ = c.Close() // nothing was sent
			return at.Host
		}
	}
	return ""
}

// evidence returns the Evidence of the host; zero if there is none.
func (h *HostFacts) evidence() Evidence {
	if h == nil || h.Evidence == nil {
		return Evidence{}
	}
	return *h.Evidence
}

// outline returns what the database on the host says; nil if that is not known.
func (h *HostFacts) outline() *snapshot.Outline {
	if d := h.evidence().Data; d != nil {
		return d.Outline
	}
	return nil
}
