package undo

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
)

// completeRunID returns the ID of the restore whose beginning or end is given; given itself if there is none. It asks the
// hosts, because the run journal may be on another machine.
func completeRunID(ctx context.Context, l engine.Look, given string, lost []string) (string, error) {
	if engine.IsRunID(given) {
		return given, nil
	}
	hosts := lists.Without(l.Cluster.Members, lost...)
	known := lists.Union(lists.MapParallel(hosts, func(host string) []string { return listRestores(ctx, l, host) })...)
	matching := runs.MatchIDs(known, given)
	switch len(matching) {
	case 0:
		return given, nil
	case 1:
		return matching[0], nil
	}
	return given, engine.Definite(fmt.Errorf("several restores match %s: %s. Give the whole ID", given, strings.Join(matching, ", ")))
}

// listRestores returns the runs that have left a restore point or their data on a host. It ignores errors, which the
// reading of the restore point reports.
func listRestores(ctx context.Context, l engine.Look, host string) (ids []string) {
	at := l.AtNow
	if at == nil {
		at = l.At
	}
	r, err := at(ctx, host)
	if err != nil {
		return nil
	}
	dir := l.Cluster.On(host).DataDir
	if m, isRestored, _ := provenance.ReadMarker(ctx, r, dir); isRestored {
		ids = append(ids, m.Run)
	}
	entries, _ := provenance.ListSiblings(ctx, r, dir)
	for _, e := range entries {
		rest, isPoint := strings.CutPrefix(path.Base(e.Path), path.Base(dir)+provenance.PointInfix)
		if id, isComplete := strings.CutSuffix(rest, ".json"); isPoint && isComplete {
			ids = append(ids, id)
		}
	}
	return ids
}
