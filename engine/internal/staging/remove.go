package staging

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// removalEnding is appended to the name of a directory before it is removed, so that no task takes what an
// interrupted removal has left for the complete copy.
func removalEnding(run string) string { return ".etcdplay." + run + ".removing" }

// Remove removes copies from all their hosts in parallel. It returns those that are gone, and by host why one is not.
func Remove(ctx context.Context, run string, copies []Copy, connect func(context.Context, string) (conn.Host, error)) (removed []Copy, failed map[string]error) {
	byHost := map[string][]int{}
	for i, c := range copies {
		byHost[c.Host] = append(byHost[c.Host], i)
	}
	errs := make([]error, len(copies))
	var removing sync.WaitGroup
	for name, indexes := range byHost {
		removing.Go(func() {
			host, err := connect(ctx, name)
			for _, i := range indexes {
				if err == nil { // the later copies may be removable only without the earlier ones
					err = copies[i].remove(ctx, host, run)
				}
				errs[i] = err
			}
		})
	}
	removing.Wait()
	failed = map[string]error{}
	for i, c := range copies {
		if errs[i] == nil {
			removed = append(removed, c)
		} else {
			failed[c.Host] = errs[i]
		}
	}
	return removed, failed
}

func (c Copy) remove(ctx context.Context, host conn.Host, run string) (err error) {
	name := c.Path
	if c.isDir && !strings.HasSuffix(name, removalEnding(run)) {
		name += removalEnding(run)
		err = host.Rename(ctx, c.Path, name)
	}
	if err == nil {
		err = host.Remove(ctx, name, c.isDir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", c.Path, err)
	}
	return nil
}
