package conn

import "context"

// RememberHost returns h, which is read through a new Memory. Changes go to the host itself, and the
// memory does not notice them.
func RememberHost(h Host) Host { return rememberedHost{h, Remember(h)} }

type rememberedHost struct {
	Host
	memory *Memory
}

func (h rememberedHost) Glance(ctx context.Context, all []*Glance) { h.memory.Glance(ctx, all) }

func (h rememberedHost) Stat(ctx context.Context, path string) (Info, error) {
	return h.memory.Stat(ctx, path)
}

func (h rememberedHost) ReadDir(ctx context.Context, path string) ([]Info, error) {
	return h.memory.ReadDir(ctx, path)
}

func (h rememberedHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return h.memory.ReadFile(ctx, path)
}

func (h rememberedHost) FreeBytes(ctx context.Context, path string) (uint64, error) {
	return h.memory.FreeBytes(ctx, path)
}

func (h rememberedHost) Unit(ctx context.Context, name string) (Unit, error) {
	return h.memory.Unit(ctx, name)
}

func (h rememberedHost) Query(ctx context.Context, c Command) (Result, error) {
	return h.memory.Query(ctx, c)
}
