package gather

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
)

// ReadV2Keys reads only how many v2 keys the cluster at these endpoints is seen to have.
func ReadV2Keys(ctx context.Context, l engine.Look, endpoints []string) int {
	return v2data.CountLive(ctx, l, etcdclient.Survey(ctx, l, endpoints))
}

func (g *Reading) countV2Keys(ctx context.Context, c world.Cluster) int {
	l := g.look
	if g.options.SkipData {
		l.At = nil
	}
	ctx, cancel := context.WithTimeout(ctx, stretch(hostTimeout, g.options.Repetition))
	defer cancel()
	keys, err := v2data.ReadLive(ctx, l, c)
	if err != nil {
		g.Facts.NotRead = append(g.Facts.NotRead, newNotRead(ctx, facts.V2Keys, "", err))
	}
	return keys
}

// readV2 is for a host on which no member serves, after its data was read.
func (h *hostReader) readV2(ctx context.Context, r conn.Reader) {
	if o := h.Outline(); o != nil && !v2data.MayHave(o.Version) {
		return
	}
	content, err := v2data.Read(ctx, r, h.findDirs()) // keys in damaged data count too
	isIntact := h.Data != nil && h.Data.Exists && h.Data.Problem == ""
	mayHaveMore := isIntact || isInterrupted(ctx, err) // else the damage is the result
	if mayHaveMore && !h.LacksData() {
		h.noteNotRead(ctx, facts.V2Keys, err)
	}
	h.V2.Keys, h.V2.Refused = content.Keys, content.Refused
	if content.Keys == 0 {
		return
	}
	start := h.seen.BootSettings()
	h.V2.IsAPIOff = v2data.IsAPIOff(start)
	h.V2.HasConfigFile = start.Value("config-file") != ""
	etcdctl, err := v2data.FindEtcdctl(ctx, r, nil)
	h.V2.LacksEtcdctl = err == nil && etcdctl.Path == ""
}
