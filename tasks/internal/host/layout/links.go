package layout

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// A data directory that is a symbolic link is treated like a mount point: it stays, and the directory
// member in it is replaced. So old and new data are where the link points.

// ShareOwner gives a linked data directory to the owner of the restored data in it. With DynamicUser=,
// systemd gives the data to its user at the next start only if the directory has another owner.
func ShareOwner(ctx context.Context, h conn.Host, dir string, restored pathstate.State) error {
	if link, err := pathstate.Stat(ctx, h, dir); err != nil || !link.IsLink() || !restored.Exists {
		return err
	}
	target, err := conn.Follow(ctx, h, dir)
	if err != nil || target.Owner == restored.Owner {
		return err
	}
	return h.SetAttr(ctx, target.Path, conn.Attr{Owner: restored.Owner, Group: restored.Group}, false)
}
