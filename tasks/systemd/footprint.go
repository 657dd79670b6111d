package systemd

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
)

func footprintOfUnit(_ context.Context, _ engine.Look, a unitArgs, _ unitState) engine.Footprint {
	if a.State != "masked" && a.State != "unmasked" {
		return engine.Footprint{}
	}
	return engine.FootprintOf(maskPath(a.Unit))
}

func footprintOfDropin(_ context.Context, _ engine.Look, a dropinArgs, _ dropinState) engine.Footprint {
	return engine.FootprintOf(a.path())
}

func footprintOfTimer(_ context.Context, _ engine.Look, a timerArgs, _ timerState) engine.Footprint {
	return engine.FootprintOf(a.paths()[0])
}
