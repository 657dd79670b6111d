package certs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// checkNotNeeded refuses to replace the authorities before by those after, in a file of the task's host, if
// its member would then refuse a certificate that a member's host uses. One whose successor is staged does
// not count. It reads the hosts anew: a resumed run remembers them from before another run changed them.
func checkNotNeeded(ctx context.Context, l engine.Look, file string, before, after pki.Chain) error {
	owner := l.Host.Name()
	if !slices.Contains(l.Cluster.Members, owner) {
		return nil
	}
	own, err := readLayout(ctx, l)
	if err != nil {
		return err
	}
	isJudged := func(role string) bool { return own.authorities[pki.Roles[role].Trusted] == file }
	for _, host := range l.Cluster.Members {
		l.Cluster = l.Cluster.On(host)
		if l.Host, err = l.At(ctx, host); err != nil {
			return err
		}
		y, err := readLayout(ctx, l)
		if errors.Is(err, conn.ErrNoUnit) {
			continue
		} else if err != nil {
			return err
		}
		for _, w := range y.wanted {
			c := y.seen[w.CertFile].Chain
			if !slices.ContainsFunc(w.Roles, isJudged) || !c.IsIssued(before) || c.IsIssued(after) {
				continue
			}
			if next, err := readStaged(ctx, l.Host, w.CertFile); err != nil {
				return err
			} else if !next.IsIssued(after) {
				return engine.Tag(fmt.Errorf("%s on %s was not changed: it would lose the CA of %s on %s, which is in use; "+
					"start a new run after %s", file, owner, w.CertFile, host, advice.Inline("abort", l.RunID)), engine.ErrNeedsAbort)
			}
		}
	}
	return nil
}

// readStaged returns the certificate that is staged for a file; nil if there is none.
func readStaged(ctx context.Context, r conn.Reader, file string) (pki.Chain, error) {
	file, err := startfile.Resolve(ctx, r, file)
	if err != nil {
		return nil, err
	}
	seen, _, err := startfile.ReadFiles(ctx, r, file+startfile.NewEnding)
	return seen[file+startfile.NewEnding].Chain, err
}
