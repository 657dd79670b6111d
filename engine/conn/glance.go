package conn

import "context"

// Glance is a call of one Reader method that can be made together with others. The
// caller sets What and Path. The other fields then have exactly what that method
// returns.
type Glance struct {
	What GlanceKind
	Path string

	Info  Info   // of Stat
	Infos []Info // of ReadDir
	Data  []byte // of ReadFile
	Err   error
}

// GlanceKind is the method of Reader that a Glance calls.
type GlanceKind int

// The kinds of reads.
const (
	Stat GlanceKind = iota
	ReadDir
	ReadFile
)

// String returns the operation as errors name it.
func (k GlanceKind) String() string {
	return [...]string{Stat: "stat", ReadDir: "readdir", ReadFile: "read"}[k]
}

// Glancer is a Reader that can make several calls in one round trip to the host.
type Glancer interface {
	Glance(ctx context.Context, all []*Glance)
}

// LookAt makes all these calls, in one round trip if r is a Glancer.
func LookAt(ctx context.Context, r Reader, all ...*Glance) {
	if g, ok := r.(Glancer); ok {
		g.Glance(ctx, all)
		return
	}
	for _, g := range all {
		g.Take(ctx, r)
	}
}

// Take makes the call by itself.
func (g *Glance) Take(ctx context.Context, r Reader) {
	switch g.What {
	case ReadDir:
		g.Infos, g.Err = r.ReadDir(ctx, g.Path)
	case ReadFile:
		g.Data, g.Err = r.ReadFile(ctx, g.Path)
	default:
		g.Info, g.Err = r.Stat(ctx, g.Path)
	}
}
