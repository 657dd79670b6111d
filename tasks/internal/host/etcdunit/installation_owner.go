package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// addOwner sets the user and the group that have to own the data. The user that etcd runs as comes first, because the
// data may belong to the wrong user, as after a restore with sudo.
func (h Host) addOwner(ctx context.Context, r conn.Reader, found *engine.Installation) error {
	if h.Next.unit.HasDynamicUser() { // which exists only while etcd runs; each start gives it what root owns
		found.User, found.Group = "root", "root"
		return nil
	}
	err := addDataOwner(ctx, r, found)
	owner := found.User
	if p := h.Process; p != nil && p.Unit == found.Unit && p.Unit != "" && !slices.Contains([]string{"", "root", found.User}, p.User) {
		found.User, found.Group = p.User, p.Group // a new data directory is open only to its owner
	}
	h.addUnitUser(ctx, r, found)
	h.addContainerOwner(ctx, r, found)
	if owner != "" && owner != found.User {
		found.Conflicts = append(found.Conflicts, fmt.Sprintf("etcd runs as the user %s, but %s belongs to %s. "+
			"The inventory has the user %[1]s, because etcd must be able to write its data.", found.User, found.DataDir, owner))
	}
	return err
}

// addDataOwner sets the owner of the data directory, or of the one that it is a symbolic link to.
func addDataOwner(ctx context.Context, r conn.Reader, found *engine.Installation) error {
	if found.DataDir == "" {
		return nil
	}
	dir, err := conn.Follow(ctx, r, found.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, conn.ErrForeignLink):
		return nil // the owner is taken from the unit, or from another host
	case err != nil:
		return fmt.Errorf("%s: %w", found.DataDir, err)
	}
	found.User, found.Group = dir.Owner, dir.Group
	return nil
}

// addUnitUser sets the User= of a member's unit, unless that is root, is the present user, or does not exist.
func (h Host) addUnitUser(ctx context.Context, r conn.Reader, found *engine.Installation) {
	if h.Next.UserSetting() == "" || !found.HasMember() || h.Next.User() == found.User {
		return
	}
	user, group := askID(ctx, r, "-un", h.Next.User()), askID(ctx, r, "-gn", h.Next.User())
	if user == "" || user == found.User {
		return
	}
	found.User, found.Group = user, group
	if set := h.Next.unit.Last("Group").Value; set != "" && !strings.Contains(set, "%") {
		found.Group = set
	}
}

// addContainerOwner makes the user of a container the owner of its data, unless that is root, or owns the data already.
// The process is asked first, since it has the host's number also for a user that only the image or the engine knows.
func (h Host) addContainerOwner(ctx context.Context, r conn.Reader, found *engine.Installation) {
	user, group := h.Next.containerOwner()
	if p := h.Process; p != nil && p.Contained && p.User != "" {
		user, group = p.User, p.Group
	}
	if user == "" || user == "root" || user == found.User || user == findUID(ctx, r, found.User) {
		return
	}
	found.User, found.Group = user, group
	if group == "" {
		found.Group = "root" // as the engines choose
	}
}
