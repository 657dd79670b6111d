package etcdunit

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// HasMember reports whether the settings are those of a cluster's member. Packages install
// settings for a single member that only the host itself can reach.
func (s Start) HasMember() bool {
	for flag, set := range s.settings {
		switch {
		case strings.Contains(set.Value, "//localhost"), strings.Contains(set.Value, "//127.0.0.1:"):
		case flag == "initial-cluster", flag == "initial-advertise-peer-urls", flag == "discovery", flag == "discovery-srv", flag == "discovery-endpoints":
			return true
		}
	}
	return false
}

// DataDirConflict says how the data directory differs from the one that playbooks use; "" if
// it does not, or if either is unknown.
func (s Start) DataDirConflict(c engine.Cluster) string {
	data, _ := s.DataDir()
	if c.DataDir == "" || data.Value == "" || data.Value == path.Clean(c.DataDir) {
		return ""
	}
	at := "the default, because it is not set"
	if data.Name != "" {
		at = data.String()
	}
	conflict := fmt.Sprintf("the data directory of etcd is %s (%s), but the inventory has data_dir = %q%s", data.Value, at, c.DataDir, readFrom(c, "data_dir"))
	if lost := s.LostEnvFile(); lost != "" {
		return "the unit's environment file " + lost + " does not exist; without it, " + conflict
	}
	return conflict
}

// LostEnvFile returns an environment file of the unit that does not exist, if the unit has no settings of a member
// without that file; else "".
func (s Start) LostEnvFile() string {
	if s.HasMember() {
		return ""
	}
	return cmp.Or(s.unit.MissingEnvFiles...)
}

// UserConflict says that etcd runs as another user than the one to whom playbooks give its
// data; "" if it does not, or if this cannot be determined.
func (s Start) UserConflict(ctx context.Context, r conn.Reader, c engine.Cluster) string {
	if s.unit.HasDynamicUser() {
		return dynamicUserConflict(ctx, r, s.unit.Last("DynamicUser"), c)
	}
	if user, _ := s.containerOwner(); user != "" {
		return containerUserConflict(ctx, r, user, c)
	}
	set := s.UserSetting()
	if set == "" || c.User == "" || IsSameUser(ctx, r, s.User(), c.User) {
		return ""
	}
	return fmt.Sprintf("etcd runs as %s (%s), but according to the inventory, its data belongs to the user %s%s", s.User(), set, c.User, readFrom(c, "user"))
}

// containerUserConflict is UserConflict for a container that runs as the user with this number. The host need not have
// a name for it.
func containerUserConflict(ctx context.Context, r conn.Reader, number string, c engine.Cluster) string {
	owner := c.User
	if strings.Trim(owner, "0123456789") != "" {
		owner = findUID(ctx, r, owner)
	}
	if owner == "" || owner == number {
		return ""
	}
	return fmt.Sprintf("etcd's container runs as the user %s, but according to the inventory, its data belongs to the user %s%s; set user = %[1]q",
		number, c.User, readFrom(c, "user"))
}

// dynamicUserConflict is UserConflict for a unit with DynamicUser=. Its user does not exist while etcd
// is stopped, which is when playbooks set the owner.
func dynamicUserConflict(ctx context.Context, r conn.Reader, dynamic unitfiles.Directive, c engine.Cluster) string {
	users, err := r.ReadFile(ctx, "/etc/passwd")
	if err != nil || strings.Trim(c.User, "0123456789") == "" || strings.Contains("\n"+string(users), "\n"+c.User+":") {
		return ""
	}
	return fmt.Sprintf(`according to the inventory, the data belongs to the user %s%s, which does not exist while etcd is stopped (%s); with user = "root" and group = "root", systemd sets the owner`,
		c.User, readFrom(c, "user"), dynamic)
}

// readFrom says which host a value comes from that the inventory does not state; "" if it
// states the value.
func readFrom(c engine.Cluster, argument string) string {
	if host := c.ReadFrom[argument]; host != "" {
		return ", read from " + host
	}
	return ""
}

// IsSameUser reports whether two names or numbers are the same user of the host. If this
// cannot be determined, they are.
func IsSameUser(ctx context.Context, r conn.Reader, a, b string) bool {
	if a == b {
		return true
	}
	first, second := findUID(ctx, r, a), findUID(ctx, r, b)
	return first == "" || second == "" || first == second
}

// findUID returns the number of a user of the host; "" if it cannot be determined.
func findUID(ctx context.Context, r conn.Reader, name string) string {
	return askID(ctx, r, "-u", name)
}

// askID returns what the command id prints with this option for a user of the host; "" if it fails.
func askID(ctx context.Context, r conn.Reader, option, name string) string {
	result, err := r.Query(ctx, conn.Command{Argv: []string{"id", option, name}, Brief: true})
	if err != nil || result.ExitCode != 0 {
		return ""
	}
	return strings.TrimSpace(string(result.Stdout))
}
