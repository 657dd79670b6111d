package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func spaceType() *engine.Type {
	return engine.Define(engine.Spec[SpaceArgs, SpaceResults, SpaceResults]{
		Name:      "etcd_space",
		Doc:       "Reads how large the database of each member is, how much of it is used, and how large it may become. On request, it names the keys that take the most space.",
		Effect:    engine.Read,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.04},
		Retryable: true,
		Check:     func(a SpaceArgs) error { return a.CheckAPI() },
		Observe:   connect.Observe(etcdclient.For, observeDatabases),
		Report:    func(_ SpaceArgs, s SpaceResults) SpaceResults { return s },
		Plan: func(p engine.Planning, _ SpaceArgs, s SpaceResults) (engine.Planned, SpaceResults) {
			if !p.Observed {
				return engine.Planned{}, SpaceResults{}
			}
			return engine.Planned{Summary: s.summary(), Details: s.details()}, s
		},
	})
}

// SpaceArgs is the arguments of etcd_space.
type SpaceArgs struct {
	Prefixes *bool  `play:"prefixes" default:"false" doc:"Also find out what fills the database: the largest prefixes of keys, and whether anything compacts the history. This reads keys and a few values from one member, a follower if there is one, for 10 s at most."`
	Since    *int64 `play:"since" default:"the last compaction" doc:"The revision after which writes are counted in written. After a compaction, this is its result previous."`
	etcdclient.Reach
}

// SpaceResults is the results of etcd_space.
type SpaceResults struct {
	Revision int64                 `play:"revision" doc:"The current revision of the key space."`
	Members  []examine.MemberSpace `play:"members" doc:"The members that answered, sorted by name, with sizes in bytes. free is the part of size that only a defragmentation returns; quota is 0 if it is unknown or switched off."`
	Prefixes []PrefixSpace         `play:"prefixes" doc:"The largest groups of keys, largest first; empty without the argument prefixes. bytes is the approximate size of the current values; written also includes older revisions. Keys of a longer prefix in the list are not counted again. A prefix that is not plain text is quoted."`
	Complete bool                  `play:"complete" doc:"Whether every key was read for prefixes. If not, they are computed from a part of the keys."`

	CompactionAdvice string `play:"compaction_advice" doc:"Sentences that say how to turn auto-compaction on. Empty without the argument prefixes, and if etcd or Kubernetes compacts the history."`
}

// PrefixSpace is a group of keys in the results of etcd_space.
type PrefixSpace struct {
	Prefix  string `play:"prefix"`
	Keys    int64  `play:"keys"`
	Bytes   int64  `play:"bytes"`
	Written int64  `play:"written"`
}

func observeDatabases(ctx context.Context, acc *etcdclient.Cluster, a SpaceArgs) (SpaceResults, error) {
	c, err := surveyKnown(ctx, acc)
	if err != nil {
		return SpaceResults{}, err
	}
	r := SpaceResults{Members: examine.ReadSpace(ctx, acc, c)}
	for _, m := range c.Members {
		r.Revision = max(r.Revision, m.Revision)
	}
	if len(r.Members) == 0 {
		return SpaceResults{}, fmt.Errorf("no member reports the size of its database: %s", strings.Join(examine.Problems(c), "; "))
	}
	if a.Prefixes != nil && *a.Prefixes {
		var advising sync.WaitGroup
		advising.Go(func() { r.CompactionAdvice = adviseCompaction(ctx, acc, c) })
		r.Prefixes, r.Complete, err = findPrefixes(ctx, acc, c, a.Since)
		advising.Wait()
	}
	return r, err
}

func (r SpaceResults) summary() string {
	largest := slices.MaxFunc(r.Members, func(a, b examine.MemberSpace) int { return int(a.Size - b.Size) })
	text := "the largest database, of " + largest.Name + ", has " + largest.Describe()
	if len(r.Prefixes) > 0 {
		text += "; most is in " + r.Prefixes[0].Prefix
	}
	return text
}

func (r SpaceResults) details() []engine.Detail {
	ds := lists.Map(r.Members, func(m examine.MemberSpace) engine.Detail { return engine.Detail{Name: m.Name, Value: m.Describe()} })
	for _, p := range r.Prefixes {
		ds = append(ds, engine.Detail{Name: p.Prefix, Value: p.describe()})
	}
	if len(r.Prefixes) > 0 && !r.Complete {
		ds = append(ds, engine.Detail{Name: "prefixes", Value: "computed from a part of the keys, because there are very many"})
	}
	return ds
}

func (p PrefixSpace) describe() string {
	return fmt.Sprintf("%s in %d keys, %s with older revisions", size.Format(p.Bytes), p.Keys, size.Format(p.Written))
}
