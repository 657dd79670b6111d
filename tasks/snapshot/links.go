package snapshot

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A data directory that is a symbolic link is treated like a mount point: it stays, and the directory
// member in it is replaced. So old and new data are where the link points.

// follow returns the state of what p leads to, if s is that of a symbolic link; else s.
func follow(ctx context.Context, r conn.Reader, s pathState, p string) (pathState, error) {
	if !s.IsLink() {
		return s, nil
	}
	return pathStateOf(conn.Follow(ctx, r, p))
}

// whyLinked says that a restore would replace a link with a directory; "" if it would not.
func (p place) whyLinked(s placeState) string {
	if !s.Data.IsLink() {
		return ""
	}
	return fmt.Sprintf("%s is a symbolic link, and the restored data would not be where it points. Restore into %s/member.NAME", p.live, p.live)
}

// shareOwner gives a linked data directory to the owner of the restored data in it. With DynamicUser=,
// systemd gives the data to its user at the next start only if the directory has another owner.
func shareOwner(ctx context.Context, h conn.Host, dir string, restored pathState) error {
	if link, err := statPath(ctx, h, dir); err != nil || !link.IsLink() || !restored.Exists {
		return err
	}
	target, err := conn.Follow(ctx, h, dir)
	if err != nil || target.Owner == restored.Owner {
		return err
	}
	return h.SetAttr(ctx, target.Path, conn.Attr{Owner: restored.Owner, Group: restored.Group}, false)
}
