package engine

import (
	"context"
	"path"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Footprint is where a task changes the files of its host. A plan refuses the task if the connection
// would refuse to work there. The files in the task's diffs count without being listed.
type Footprint struct {
	Folders []string             // that it creates, or in which it creates, renames, removes or changes a file
	Attrs   map[string]conn.Attr // the owners and modes that it gives to folders, by path
	// Rewrites are the files that it may write if the plan cannot observe it. Their content is then unknown.
	Rewrites []string
	// AsOwner permits folders of etcd's user below other folders of that user. It promises that the task changes them
	// only by the file operations of its host, and by commands with conn.Command.Trusts.
	AsOwner bool
}

// FootprintOf returns the footprint of a task that changes these files. Paths that are empty, as
// unknown ones are, are left out.
func FootprintOf(files ...string) (f Footprint) {
	for _, file := range files {
		if path.IsAbs(file) {
			f.Folders = append(f.Folders, path.Dir(file))
		}
	}
	return f
}

// Footprint says where the task changes files. The arguments need not be known.
func (t *Type) Footprint(ctx context.Context, l Look, args cty.Value, s State) Footprint {
	return t.impl.footprint(ctx, l, args, s)
}

func (d defined[A, S, R]) footprint(ctx context.Context, l Look, args cty.Value, s State) Footprint {
	if d.spec.Footprint == nil {
		return Footprint{}
	}
	a, _ := d.in(args)
	return d.spec.Footprint(ctx, l, a, d.st(s))
}
