package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// recount is how far the old data of a host had come just before a swap.
type recount struct {
	Host      string `json:"host" play:"host" doc:"The name of the host."`
	Revision  int64  `json:"revision" play:"revision" doc:"As in etcd_data_dir."`
	Ahead     int64  `json:"ahead" play:"ahead" doc:"As in etcd_data_dir."`
	LastWrite uint64 `json:"last_write" play:"last_write" doc:"As in etcd_data_dir."`
}

// recountOldData reads the old data again after the operator has given up later writes. A resumed run takes its earlier
// readings from the run journal, so those may lack the writes.
func (a swapArgs) recountOldData(ctx context.Context, l engine.Look) ([]recount, error) {
	hosts := a.listUnswapped(ctx, l)
	errs := make([]error, len(hosts))
	found := lists.MapParallel(hosts, func(host string) recount {
		h, err := memberdata.ReadMember(ctx, l, host)
		if err != nil && !errors.Is(err, conn.ErrUnreachable) { // Q12 refuses the swap while a host is unreachable
			errs[slices.Index(hosts, host)] = fmt.Errorf("counting the lost revisions on %s: %w", host, err)
		}
		return recount{Host: host, Revision: h.Revision, Ahead: h.Ahead, LastWrite: h.LastWrite}
	})
	return found, errors.Join(errs...)
}
