package gather

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

const (
	// suspectTimeout limits the observation of the hosts on which no member serves.
	suspectTimeout = 18 * time.Second
	// mostPageBytes is the size of the largest database whose pages can be read in that time.
	mostPageBytes = 3 << 30
	// searchTimeout limits the search for other WALs below one directory.
	searchTimeout = 2 * time.Second
)

// examineHosts takes the closer look. In a healthy cluster with keys, it reads at most the WAL of the leader.
func (g *Reading) examineHosts(ctx context.Context, focus facts.Focus) {
	ctx, cancel := context.WithTimeout(ctx, stretch(suspectTimeout, g.options.Repetition))
	defer cancel()
	defer g.watchReaders(ctx)()
	var all sync.WaitGroup
	defer all.Wait()
	isDown := func(h *hostReader) bool { return !g.Facts.Cluster.Known || !g.servesAsMember(h) }
	needsSetups := focus.AllHosts || len(focus.Disconnected) > 0 || slices.ContainsFunc(g.hosts, isDown)
	for _, h := range g.hosts {
		needsWAL := !isDown(h) && g.needsWALOf(*g.Facts.ServingOn(h.Name))
		mayMissData := !isDown(h) && h.DataDir != "" && g.isClusterEmpty()
		canProbe := h.WasRead() && h.Manager == "" && h.Start.Known
		if !canProbe && isDown(h) && h.DataDir != "" {
			h.noteNotRead(ctx, facts.MemberData, errNoSettings)
		}
		if !canProbe || (!needsSetups && !needsWAL && !mayMissData) {
			continue
		}
		r, err := g.look.At(ctx, h.Name)
		if err != nil {
			h.noteNotRead(ctx, facts.HostProbes, err)
			if isDown(h) {
				h.noteNotRead(ctx, facts.MemberData, err)
			}
			continue
		}
		h.Examined = isDown(h) || focus.AllHosts
		if needsSetups {
			isDisconnected := slices.Contains(focus.Disconnected, h.Name)
			all.Go(func() { h.runProbes(ctx, r, func(r conn.Reader) { h.readClues(ctx, r, isDisconnected) }) })
		}
		if needsWAL && h.DataDir != "" {
			all.Go(func() { h.WALLacksWrites = lacksWritesInLog(ctx, r, h) })
		}
		if mayMissData {
			all.Go(func() { h.UnusedData = g.findUnusedData(ctx, r, h) })
		}
		if h.Examined && h.DataDir != "" {
			all.Go(func() { h.RestoredBy, _ = provenance.FindRestorer(ctx, r, h.DataDir) }) // an error proves nothing
		}
		if isDown(h) {
			all.Go(func() {
				g.examineDown(ctx, r, h)
				h.readSuccessions(ctx, r, &g.Facts)
			})
		}
	}
}

// needsWALOf reports whether the WAL of a member that serves has to be read. Entries that are not writes can hide that
// it is too short, so a check of all data reads the leader's WAL in any case.
func (g *Reading) needsWALOf(m world.Member) bool {
	if m.ID != g.Facts.Cluster.Leader || g.options.SkipData {
		return false
	}
	memberMayJoin := g.Facts.Cluster.Budget().Healthy < len(g.hosts)
	isTooShort := uint64(m.Revision) > m.Applied
	return g.options.Hash || memberMayJoin || isTooShort
}

// examineDown is for a host on which no member serves. What cannot be read proves nothing, and the rest still counts.
func (g *Reading) examineDown(ctx context.Context, r conn.Reader, h *hostReader) {
	var all sync.WaitGroup
	defer all.Wait()
	h.Frozen = h.seen.IsFrozen()
	all.Go(func() {
		h.runProbes(ctx, r, func(r conn.Reader) { h.StartProblems, _ = nextstart.FindStartProblems(ctx, r, h.seen.BootSettings()) })
	})
	all.Go(func() {
		h.Listening, h.Unreached = dialMembers(ctx, r, h.seen.Unit.Name, g.options.Hosts, 3*dialTimeout)
	}) // a busy host is not cut off
	if h.DataDir == "" {
		h.noteNotRead(ctx, facts.MemberData, errNoDataDir)
		return
	}
	all.Go(func() { h.runProbes(ctx, r, func(r conn.Reader) { h.readPermissions(ctx, r) }) })
	if g.options.SkipData {
		h.noteNotRead(ctx, facts.MemberData, errDataSkipped)
		return
	}
	h.Data = readData(ctx, r, h, facts.MemberData)
	all.Go(func() { h.readV2(ctx, r) })
	h.Lineage = h.compareHistory(ctx, g.look, g.Facts.Cluster, r)
	h.Forked = h.isForked(ctx, g.look, g.Facts.Cluster)
}

// runProbes is probe.Run, and notes if the probes were cut short.
func (h *hostReader) runProbes(ctx context.Context, r conn.Reader, probes func(conn.Reader)) {
	if probe.Run(ctx, r, probes) {
		h.noteNotRead(ctx, facts.HostProbes, cmp.Or(ctx.Err(), conn.ErrUnreachable))
	}
}

// findOtherWALs returns what the search has found, and notes if it has not finished.
func (h *hostReader) findOtherWALs(ctx context.Context, p probe.Host) []string {
	dirs, err := p.FindOtherLogs(ctx, stretch(searchTimeout, h.repetition))
	h.noteNotRead(ctx, facts.OtherWALs, err)
	return dirs
}

func (h *hostReader) newProbe(r conn.Reader) probe.Host {
	return probe.Host{Reader: r, Unit: h.seen.Loaded, Start: h.seen.BootSettings(), DataDir: h.DataDir}
}

// readClues reads the setup of a host, and more if it is examined or disconnected.
func (h *hostReader) readClues(ctx context.Context, r conn.Reader, isDisconnected bool) {
	p := h.newProbe(conn.Remember(r))
	p.Names = []string{h.spec.Name, h.spec.Address, h.spec.Member.Name}
	for _, text := range slices.Concat(h.spec.Member.PeerURLs, h.spec.Member.ClientURLs) {
		if u, err := url.Parse(text); err == nil {
			p.Names = append(p.Names, u.Hostname())
		}
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { h.Setup = p.ReadSetup(ctx) })
	if !h.Examined && !isDisconnected {
		return
	}
	reading.Go(func() {
		h.Journal = p.ReadHistory(ctx)
		h.FailureIsCurrent = p.IsUnchangedSince(ctx, h.failedStart)
		h.BrokenCommand = p.FindBrokenCommand(ctx)
	})
	reading.Go(func() { h.MayDial = mayDial(ctx, r, h.spec.Member.PeerURLs) })
	reading.Go(func() { h.Addresses = p.ListAddresses(ctx) })
	if h.DataDir == "" || !h.Examined {
		return
	}
	reading.Go(func() { h.Confined = p.TryUnit(ctx) })
	reading.Go(func() {
		h.StrayWALFiles = p.FindStrayLogs(ctx)
		h.ClosedFiles = p.ListClosedFiles(ctx)
		h.IsMoved, h.MovedTo = p.ReadMoveMarker(ctx)
	})
	h.LacksInodes = p.LacksInodes(ctx)
	h.IdleDisks = p.ListIdleDisks(ctx)
	h.OtherWALs = lists.Without(h.withoutNeighbours(h.findOtherWALs(ctx, p)), h.listForeignWALs()...)
}

// listForeignWALs returns the WAL directories that the etcd of another service or container has open. An etcd that was
// started by hand does not count, because it may run on the member's data.
func (h *hostReader) listForeignWALs() (dirs []string) {
	for _, p := range h.seen.Listing.Processes {
		isMember := p.Unit == h.Unit || (h.seen.Process != nil && h.seen.Process.PID == p.PID)
		isSupervised := p.Container != "" || strings.HasSuffix(p.Unit, ".service")
		if isMember || !isSupervised {
			continue
		}
		for _, wal := range p.Logs {
			file := p.HostPath(wal.Path)
			if file != "" && !wal.Hidden {
				dirs = append(dirs, path.Dir(file))
			}
		}
	}
	return dirs
}

// hostScript prints two lines: the options of the file system of the data directory $1, and a file of the data
// that does not belong to the user $2.
const hostScript = `d=$SANDBOX_ROOT$1
echo "$(findmnt -no OPTIONS -T "$d" 2>/dev/null | tail -n 1)"
[ -n "$SANDBOX_ROOT" ] || [ -z "$2" ] || find -H "$d" -maxdepth 3 \( -path "$d" -o -path "$d/member" -o -path "$d/member/*" \) ! -user "$2" -print 2>/dev/null | head -n 1`

// readPermissions reads the disk and the owner of the data.
func (h *hostReader) readPermissions(ctx context.Context, r conn.Reader) {
	user := h.seen.BootSettings().User()
	if user == "root" || user == "0" { // who may use all files
		user = ""
	}
	said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", hostScript, "sh", h.DataDir, user}})
	lines := strings.Split(string(said.Stdout), "\n")
	if err != nil || len(lines) < 2 {
		return
	}
	h.ReadOnly = slices.Contains(strings.Split(lines[0], ","), "ro")
	if lines[1] != "" {
		h.Unowned = fmt.Sprintf("%s does not belong to the user %s", lines[1], user)
	}
}
