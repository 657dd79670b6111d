package systemd

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

func footprintOfUnit(_ context.Context, _ engine.Look, a unitArgs, _ unitState) engine.Footprint {
	if a.State != "masked" && a.State != "unmasked" || !etcdunit.TraitsOf(a.Unit).IsUnit {
		return engine.Footprint{}
	}
	return engine.FootprintOf(etcdunit.MaskPath(a.Unit))
}

func footprintOfDropin(_ context.Context, _ engine.Look, a dropinArgs, _ dropinState) engine.Footprint {
	return engine.FootprintOf(a.path())
}

func footprintOfTimer(_ context.Context, _ engine.Look, a timerArgs, _ timerState) engine.Footprint {
	return engine.FootprintOf(a.paths()[0])
}
