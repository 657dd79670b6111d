package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// measureCompare measures the jobs that compare large members. No database is in the page cache, so that each comparison
// reads snapshots.
func (c *cluster) measureCompare(ctx context.Context, s setup) (jobs []job, err error) {
	defer func() { err = errors.Join(err, c.clearHosts(), os.RemoveAll(s.seed())) }()
	keys := s.OutageMB * kubernetesKeysPerMB
	if err := c.makeSeed(ctx, s, keys); err != nil {
		return nil, err
	}
	// etcd refuses changes until its peers have been connected for so long.
	if err := errors.Join(c.formFromSeed(ctx, s), rest(ctx, 5*time.Second)); err != nil {
		return nil, err
	}
	evictAfter := func(prepare func(context.Context) error) func(context.Context) error {
		return func(ctx context.Context) error { return errors.Join(prepare(ctx), c.setCache(ctx, evicted)) }
	}
	prints := func(wanted, unwanted string) func(context.Context, *round) error {
		return func(context.Context, *round) error {
			if log := readText(filepath.Join(s.Lab, "log")); !strings.Contains(log, wanted) || strings.Contains(log, unwanted) {
				return fmt.Errorf("want %q and no %q in: %s", wanted, unwanted, log)
			}
			return nil
		}
	}
	size := fmt.Sprintf(", %d MB", s.OutageMB)
	check := turns{
		Title: "`check --hash`" + size, Script: "snapshot.sh", Args: s.args("check", "--hash"), MayFindFaults: true,
		Watch: s.watchMemory, Before: evictAfter(c.firstLeads), After: prints("", "Not compared"),
	}
	differing := turns{
		Title: "the same with one differing value", Args: check.Args, MayFindFaults: true,
		Before: check.Before, After: prints("in 1 key", "Not compared"),
	}
	replace := turns{
		Title: "replace a failed member" + size, Script: "replace.sh", Args: s.args("run", "replace-member", "--yes", "--var", "failed="+hostName(failed)),
		Before: evictAfter(c.wreck), After: func(ctx context.Context, _ *round) error { return c.replaced(ctx) },
	}
	plan := turns{
		Title: "its plan", Args: s.args("plan", "replace-member", "--var", "failed="+hostName(failed)),
		Before: func(ctx context.Context) error { return c.setCache(ctx, evicted) },
	}
	measure := func(all ...turns) error {
		for _, t := range all {
			for _, l := range []line{near, slow} {
				t := t.over(l, s.rounds(1))
				if t.Script == "" {
					t.ScriptRounds = 0
				}
				j, err := t.run(ctx, c, s)
				if err != nil {
					return err
				}
				jobs = append(jobs, j)
			}
		}
		return nil
	}
	if err := measure(check); err != nil {
		return nil, err
	}
	if err := c.diverge(ctx, failed, keys/2); err != nil {
		return nil, err
	}
	if err := measure(differing, replace); err != nil {
		return nil, err
	}
	err = errors.Join(c.wreck(ctx), measure(plan))
	return jobs, err
}
