package retention

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
)

// Search finds what runs have left on the hosts of one cluster, beyond the results of their tasks. A killed task has
// none, and a command does not say what it creates. It lists each host only once, however many runs there are.
type Search struct {
	// ListNamed returns the paths on a host that are named after its member's data, by the ID in their name. The error
	// is ErrNoHost if the inventory does not have the host.
	ListNamed func(ctx context.Context, host string) (map[string][]snapshot.NamedAfterData, error)
	// ListStaged returns the staged copies of an aborted run, by host.
	ListStaged func(ctx context.Context, id string) (map[string][]string, error)

	listings map[string]listing // by host
}

type listing struct {
	byRun map[string][]snapshot.NamedAfterData
	err   error
}

// noteSearch notes the host of a change that may have left more than its results name.
func (r *Run) noteSearch(c runs.HostChange, typ *engine.Type, isApart bool) {
	namesRun := bytes.Contains(c.Args, []byte(r.ID))
	mayStage := typ.Stages() && r.state == runs.RunAborted
	mayPutBesideData := !isApart && namesRun && (typ.Opaque || typ.Stages() || len(typ.Aside) > 0)
	if c.Host != localhost && (mayStage || mayPutBesideData) {
		r.hostsToSearch = lists.AppendNew(r.hostsToSearch, c.Host)
		r.mayStage = r.mayStage || mayStage
	}
}

// MayHaveLeft reports whether a host may have something of the run.
func (r *Run) MayHaveLeft() bool { return len(r.Left)+len(r.hostsToSearch) > 0 }

// Complete adds to r.Left what the hosts have of a run that has ended. It searches those that the run has put
// something on, and the further ones. After an error, the run's record stays.
func (s *Search) Complete(ctx context.Context, r *Run, further ...string) error {
	var errs []error
	if r.mayStage {
		staged, err := s.ListStaged(ctx, r.ID)
		errs = append(errs, err)
		for _, host := range slices.Sorted(maps.Keys(staged)) {
			for _, p := range staged[host] {
				r.addFound(&Leftover{Host: host, Path: p, IsStaged: true})
			}
		}
	}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.hostsToSearch, further)))) {
		named, err := s.listHost(ctx, host)
		if err != nil && !errors.Is(err, ErrNoHost) {
			errs = append(errs, fmt.Errorf("%s: %w", host, err))
		}
		for _, n := range lists.Filter(named[r.ID], r.hasNamed) {
			r.addFound(&Leftover{Host: host, Path: n.Path()})
		}
	}
	err := errors.Join(errs...)
	r.isSearched = err == nil
	return err
}

func (s *Search) listHost(ctx context.Context, host string) (map[string][]snapshot.NamedAfterData, error) {
	l, isListed := s.listings[host]
	if !isListed {
		l.byRun, l.err = s.ListNamed(ctx, host)
		if s.listings == nil {
			s.listings = map[string]listing{}
		}
		s.listings[host] = l
	}
	return l.byRun, l.err
}

// addFound adds a leftover, unless the run has it already.
func (r *Run) addFound(found *Leftover) {
	isListed := func(l *Leftover) bool { return l.Host == found.Host && slices.Contains(l.Paths(), found.Path) }
	if found.Host != localhost && !slices.ContainsFunc(r.Left, isListed) {
		r.Left = append(r.Left, found)
	}
}

// These match the whole suffixes that shipped task types and playbooks use. The run's ID is replaced by a slash, which
// no name has.
var (
	ownSuffix = lazyregexp.New(`^(?:` + strings.Join([]string{
		`(?:before|before-start|originals|package|removed|replaced|restored|stray|undone)-/`,
		`undone-[0-9]{8}T[0-9]{6}Z-[0-9a-f]+-by-/`,
		`(?:restore-point|undone-settings)-/\.json`,
		`rebuild-/\.(?:db|raft|former\.db)`,
		`snapshot-/\.db(?:\.json|\.trial\.json)?`,
		`half-made-/-[0-9a-f]{8}`,
		`(?:.*\.)?etcdplay\./\.(?:new|new\.all|part|trial|removing)`,
	}, "|") + `)$`)
	// ownMemberSuffix has those of move-data, which follow only DATA_DIR/member.
	ownMemberSuffix = lazyregexp.New(`^(?:copy-/|moved-/(?:\.[0-9]+)?)$`)
)

// hasNamed reports whether the run has given a file its name: etcdplay uses that name, or the run journal has it. A copy
// that somebody has made, such as etcd.keep-ID or etcd.before-ID.1, has neither.
func (r *Run) hasNamed(n snapshot.NamedAfterData) bool {
	suffix := strings.ReplaceAll(n.Suffix, r.ID, "/")
	if ownSuffix.MatchString(suffix) || (path.Base(n.Dir) == "member" && ownMemberSuffix.MatchString(suffix)) {
		return true
	}
	if r.dir == "" {
		return false
	}
	const border = `[^\w.+~@-]` // the name must not be a part of a longer one
	name, err := regexp.Compile(border + regexp.QuoteMeta(path.Base(n.Path())) + border)
	lines, _ := journal.Read(r.dir) // without them, the file stays
	return err == nil && slices.ContainsFunc(lines, func(line json.RawMessage) bool { return name.Match(line) })
}
