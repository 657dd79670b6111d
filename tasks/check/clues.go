package check

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
)

// probed is what package probe has found on a host.
type probed struct {
	logDir    string
	unmounted probe.Mount
	cutShort  bool        // so a probe that has found nothing proves nothing
	isApart   bool        // its member has no connection to another one
	setup     probe.Setup // read if any host is so, or has no member that serves

	// The rest is read only on those hosts, and if the backups do not fit the cluster.
	history                probe.History
	otherLogs, idleDisks   []string
	strayLogs, closedFiles []string
	failedTrial            string
	brokenCommand          string
	lacksInodes            bool
	mayDial                bool // sshd lets this program connect from there
}

// runProbes is probe.Run, and sets cutShort.
func (d *hostDetails) runProbes(ctx context.Context, r conn.Reader, probes func(conn.Reader)) {
	if probe.Run(ctx, r, probes) {
		d.noteCut.Do(func() { d.cutShort = true })
	}
}

func (h *HostFacts) newProbe(r conn.Reader) probe.Host {
	return probe.Host{Reader: r, Unit: h.details().unit, Start: *h.start, DataDir: h.DataDir}
}

// readClues reads the setup of a host, and all the rest if it is suspect.
func (h *HostFacts) readClues(ctx context.Context, r conn.Reader, spec engine.HostSpec, suspect bool) {
	p, d := h.newProbe(conn.Remember(r)), h.details()
	p.Names = []string{spec.Name, spec.Address, spec.Member.Name}
	for _, text := range slices.Concat(spec.Member.PeerURLs, spec.Member.ClientURLs) {
		if u, err := url.Parse(text); err == nil {
			p.Names = append(p.Names, u.Hostname())
		}
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	if reading.Go(func() { d.setup = p.ReadSetup(ctx) }); !suspect && !d.isApart {
		return
	}
	reading.Go(func() { d.history, d.brokenCommand = p.ReadHistory(ctx), p.FindBrokenCommand(ctx) })
	reading.Go(func() { d.mayDial = mayDial(ctx, r, spec.Member.PeerURLs) })
	if h.DataDir == "" || !suspect {
		return
	}
	reading.Go(func() { d.failedTrial = p.TryUnit(ctx) })
	reading.Go(func() { d.strayLogs, d.closedFiles = p.FindStrayLogs(ctx), p.ListClosedFiles(ctx) })
	d.lacksInodes, d.idleDisks, d.otherLogs = p.LacksInodes(ctx), p.ListIdleDisks(ctx), p.FindOtherLogs(ctx)
}

// mayDial reports whether a connection from a host to one of its own URLs gets as far as that port.
func mayDial(ctx context.Context, r conn.Reader, own []string) (may bool) {
	_, _, _ = inspect.FindListener(ctx, func(ctx context.Context, address string) (net.Conn, error) { // only the errors of dials matter
		c, err := r.Dial(ctx, address)
		may = may || err == nil || strings.Contains(strings.ToLower(err.Error()), "connection refused") // sshd sends only the text
		return c, err
	}, own, dialTimeout)
	return may
}

// listGoodSetups returns those of the other hosts that serve, and how to call these hosts. Without a quorum, none
// serves, but a unit that is active has done so.
func (j *judge) listGoodSetups(of *HostFacts) (good []probe.Setup, where string) {
	var active []probe.Setup
	for _, m := range j.members {
		switch h := j.observedHost(m.Host); {
		case h == nil || h.Host == of.Host || h.details().setup == nil:
		case m.Health == world.Healthy:
			good = append(good, h.details().setup)
		case h.State == "active":
			active = append(active, h.details().setup)
		}
	}
	if good == nil {
		return active, "where etcd has started"
	}
	return good, "that serve"
}

// listClues returns what a person needs about those of the members that do not serve for no known reason.
func (j *judge) listClues(members ...world.Member) (clues []string) {
	hosts := map[string][]string{} // by clue
	for _, m := range members {
		h := j.observedHost(m.Host)
		if h == nil || h.HeldBy != "" || h.Masked != "" || j.isExplained(m, h) {
			continue
		}
		good, where := j.listGoodSetups(h)
		for _, clue := range h.describeClues(good, where, j.describeDown(m)) {
			clues, hosts[clue] = lists.AppendNew(clues, clue), append(hosts[clue], h.Host)
		}
	}
	return lists.Map(clues, func(clue string) string { return "On " + prose.List(hosts[clue]) + ", " + clue + "." })
}

// isExplained reports whether the cause is known. What is wrong with the settings or the program may be the effect
// of another edit.
func (j *judge) isExplained(m world.Member, h *HostFacts) bool {
	if o := j.findObstacle(h); o != nil {
		return o.need != NeedSettings && o.need != NeedProgram
	}
	return j.whyUnusable(m) != "" && j.doubts[h.Host] == nil
}

// namesSetting reports whether a cause has both the name and the place of a setting, which is NAME=VALUE in FILE:LINE.
// One line may have several.
func namesSetting(cause, setting string) bool {
	name, _, _ := strings.Cut(setting, "=")
	place := setting[strings.LastIndexByte(setting, ' ')+1:]
	words := strings.FieldsFunc(strings.ReplaceAll(cause, ": ", " "), func(r rune) bool { return strings.ContainsRune(" =,;()", r) })
	return slices.Contains(words, place) && slices.Contains(lists.Map(words, etcdflags.Name), etcdflags.Name(name))
}

// describeClues leaves out the settings that the cause names, and their files.
func (h *HostFacts) describeClues(good []probe.Setup, where, cause string) (clues []string) {
	const most = 8 // parts of one clue
	add := func(intro string, parts ...string) {
		if len(parts) > most {
			parts = append(parts[:most:most], fmt.Sprintf("and %d more", len(parts)-most))
		}
		if text := strings.Join(parts, "; "); text != "" {
			clues = append(clues, intro+text)
		}
	}
	d, wasStarted := h.details(), h.State != "inactive"
	if wasStarted && h.Failure == "" { // else the cause has it
		add("etcd says: ", d.history.Errors...)
	}
	add("systemd's result is ", d.history.Result)
	add("", d.failedTrial)
	add("the WAL directory has files that are named like WAL segments, but that etcd did not write: ", d.strayLogs...)
	add("even the owner lacks permissions on ", d.closedFiles...)
	add("the unit names an environment file that does not exist: ", d.history.Missing...)
	has, lacks := d.setup.Compare(good)
	has = slices.DeleteFunc(has, func(setting string) bool { return namesSetting(cause, setting) })
	add("unlike on the hosts "+where+", etcd has ", has...)
	add("unlike on the hosts "+where+", etcd has no ", lacks...)
	unnamed := lists.Filter(d.history.Changed, func(file string) bool { return !strings.Contains(cause, " in "+file+":") })
	changed := lists.Map(unnamed, func(file string) string {
		if names := d.setup.ListFrom(file); len(names) > 0 && len(names) <= most/2 && len(good) == 0 {
			return file + ", which sets " + strings.Join(names, ", ")
		}
		return file
	})
	if !d.history.Served.IsZero() {
		add("these files have changed since etcd last started to serve: ", changed...)
	} else if wasStarted {
		add("the most recently changed of etcd's files is ", changed...)
	}
	return clues
}
