package salvage

import (
	"context"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
)

// HasLaterEntries reports whether o.Dir is the intact data of a stopped member, whose WAL goes beyond its database. It is
// false for any other file. Whoever reads that as a snapshot reports what is wrong with it.
func HasLaterEntries(ctx context.Context, l engine.Look, o Options) (bool, error) {
	var err error
	l.Host = nil
	if o.Host != "" {
		if l.Host, err = l.At(ctx, o.Host); err != nil {
			return false, err
		}
	}
	found, err := snapfile.Stat(ctx, l, o.Dir)
	if err != nil || !found.Exists || found.Mode.IsRegular() {
		return false, err
	}
	from, err := openOrigin(ctx, l, o)
	if err != nil {
		return false, err
	}
	for _, isMember := range []bool{false, true} {
		var data memberdata.Answer
		q := memberdata.Request{DataDir: path.Clean(o.Dir), WALDir: from.WALDir, IsMember: isMember, SkipPages: true}
		err := snapfile.Ask(ctx, l, o.Dir, "data-dir", q, &data)
		if err != nil || data.Exists {
			return data.Whole && data.Problem == "" && data.Index > data.Applied, err
		}
	}
	return false, nil
}
