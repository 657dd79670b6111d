package accounts

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

const verb = "database-accounts"

// Verb reads the accounts in a database.
func Verb() onhost.Verb {
	return onhost.Define(verb, func(_ context.Context, root onhost.Root, database string) (renewal.Accounts, error) {
		return renewal.ReadAccounts(root.Path(database))
	})
}

// Read returns the accounts in a database on a host. A running etcd may have it open.
func Read(ctx context.Context, l engine.Look, host, database string) (a renewal.Accounts, err error) {
	r, err := l.At(ctx, host)
	if err != nil {
		return a, err
	}
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return a, err
	}
	err = tool.Ask(ctx, r, verb, database, &a)
	return a, err
}

// readOnce is Read for the data of a host's member. All tasks of a command get the same reading, so that all hosts get
// the users that the plan has shown.
func readOnce(ctx context.Context, l engine.Look, host string) (renewal.Accounts, error) {
	if a, isRead := memo.Get[renewal.Accounts](l.Kept, host); isRead {
		return a, nil
	}
	a, err := Read(ctx, l, host, rawformat.DefaultDirs(l.Cluster.On(host).DataDir).Database())
	if err != nil {
		return a, fmt.Errorf("the users on %s cannot be read: %w", host, err)
	}
	memo.Put(l.Kept, host, a)
	return a, nil
}

// Present is the accounts of the cluster that is about to be replaced.
type Present struct {
	Summary *Summary `json:"-"`                // nil if no host could be read
	Host    string   `json:"host,omitempty"`   // that has the most recent ones
	Unread  []string `json:"unread,omitempty"` // why hosts were passed over
}

// ReadPresent reads the members' data on these hosts.
func ReadPresent(ctx context.Context, l engine.Look, hosts []string) (p Present, err error) {
	type reading struct {
		renewal.Accounts
		host string
		err  error
	}
	var newest uint64
	for _, r := range lists.MapParallel(hosts, func(host string) reading {
		found, err := readOnce(ctx, l, host)
		return reading{found, host, err}
	}) {
		switch {
		case errors.Is(r.err, engine.ErrImagined):
			return p, r.err
		case r.err != nil:
			p.Unread = append(p.Unread, prose.OneLine(r.err.Error()))
		case p.Summary == nil || r.Revision() > newest:
			p.Summary, p.Host, newest = new(Summarize(l.Cluster, r.Accounts)), r.host, r.Revision()
		}
	}
	return p, ctx.Err()
}
