package auth

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// root is the name of the role that may do everything, and of the user that must have it.
const root = "root"

func RoleType() *engine.Type {
	return defineDeclared(engine.Spec[roleArgs, roleState, declaredResults]{
		Name: "etcd_role",
		Doc: "Declares a role of etcd with its permissions. If prefixes or keys is set, all other permissions of the role are " +
			"revoked. It works whether authentication is on or off.",
		Example: `task "etcd_role" "service" {
  name     = "patroni"
  prefixes = { "/service/" = "readwrite" }
  keys     = { "/site/name" = "read" }
}`,
		Declares: []string{"name"}, Surveyed: true,
		Check: checkRole, Plan: planDeclared[roleArgs, roleState], Precheck: etcdclient.PrecheckRoot[roleArgs],
		Advance: func(_, _ string, a roleArgs, _ declaredResults, w *world.World) {
			if w.Roles == nil {
				w.Roles = map[string]bool{}
			}
			w.Roles[a.Name] = !a.isAbsent() // under "" if the name is not known yet
		},
	})
}

type roleArgs struct {
	Name     string            `play:"name,required,nosecret" doc:"The name of the role."`
	Prefixes map[string]string `play:"prefixes,nosecret" default:"none with keys, else left as they are" doc:"For each prefix of keys: read, write or readwrite. The empty prefix means all keys."`
	Keys     map[string]string `play:"keys,nosecret" default:"none with prefixes, else left as they are" doc:"The same for single keys."`
	Presence
	etcdclient.Reach
}

type roleState struct {
	jwtLogins
	Exists      bool         `json:"exists"`
	Permissions []permission `json:"-"` // keys need not be text
}

// permission is read, write or readwrite on the keys from key up to end; on key alone if end is "".
type permission struct{ key, end, kind string }

func (p permission) String() string {
	switch {
	case p.end == "":
		return fmt.Sprintf("%s on key %q", p.kind, p.key)
	case p.key == "\x00" && p.end == "\x00":
		return p.kind + " on all keys"
	case p.end == clientv3.GetPrefixRangeEnd(p.key):
		return fmt.Sprintf("%s on prefix %q", p.kind, p.key)
	}
	return fmt.Sprintf("%s on keys from %q to %q", p.kind, p.key, p.end)
}

func (p permission) hasRangeOf(other permission) bool {
	return p.key == other.key && p.end == other.end
}

func (a roleArgs) subject() (kind, name string) { return "role", a.Name }

// checkLogin depends on the role root alone: see checkRole.
func (a roleArgs) checkLogin(context.Context, engine.Look) error { return nil }

func (a roleArgs) hasPermissions() bool { return a.Prefixes != nil || a.Keys != nil }

func checkRole(a roleArgs) error {
	_, emptyKey := a.Keys[""]
	switch {
	case a.Name == "":
		return &engine.ArgError{Arg: "name", Text: "The name of a role cannot be empty."}
	case a.Name == root && (a.isAbsent() || a.hasPermissions()):
		return &engine.ArgError{Arg: "name", Text: "The role root may do everything, and operators need it. It cannot be limited or deleted. Use another role."}
	case a.isAbsent() && a.hasPermissions():
		return &engine.ArgError{Arg: "state", Text: "A role that is absent has no permissions. Remove prefixes and keys, or remove state."}
	case emptyKey:
		return &engine.ArgError{Arg: "keys", Text: `A key cannot be empty. For all keys, write prefixes = { "" = "read" }.`}
	}
	for _, p := range a.permissions() {
		if !slices.Contains([]string{"read", "write", "readwrite"}, p.kind) {
			arg := map[bool]string{true: "keys", false: "prefixes"}[p.end == ""]
			return &engine.ArgError{Arg: arg, Text: fmt.Sprintf(`%q is not a permission. Write for example { "/app/" = "readwrite" }, with read, write or readwrite.`, p.kind)}
		}
	}
	return a.CheckAPI()
}

func (a roleArgs) permissions() (all []permission) {
	for _, prefix := range slices.Sorted(maps.Keys(a.Prefixes)) {
		all = append(all, permission{cmp.Or(prefix, "\x00"), clientv3.GetPrefixRangeEnd(prefix), a.Prefixes[prefix]})
	}
	for _, key := range slices.Sorted(maps.Keys(a.Keys)) {
		all = append(all, permission{key, "", a.Keys[key]})
	}
	return all
}

func (a roleArgs) read(c *etcdclient.Client) (s roleState, err error) {
	role, err := c.RoleGet(c.RequestCtx, a.Name)
	if err != nil {
		return s, ignoreMissing(err)
	}
	for _, p := range role.Perm {
		s.Permissions = append(s.Permissions, permission{string(p.Key), string(p.RangeEnd), strings.ToLower(p.PermType.String())})
	}
	s.Exists = true
	return s, nil
}

// edits grants before it revokes, so that clients keep what they have in both states.
func (a roleArgs) edits(s roleState) (edits []edit) {
	switch {
	case a.isAbsent() && s.Exists:
		return []edit{{"delete", func(ctx context.Context, c *clientv3.Client) error {
			return ignoreMissing(errorOf(c.RoleDelete(ctx, a.Name)))
		}}}
	case !a.isAbsent() && !s.Exists:
		edits = append(edits, edit{"create", func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.RoleAdd(ctx, a.Name)) }})
	}
	if !a.hasPermissions() {
		return edits
	}
	wanted := a.permissions()
	for _, p := range wanted {
		had := lists.Filter(s.Permissions, p.hasRangeOf)
		if len(had) > 0 && !slices.ContainsFunc(had, func(o permission) bool { return o != p }) {
			continue
		}
		// etcd replaces only the first permission that has the same key, and adds the others a second time.
		sharesKey := func(o permission) bool { return o.key == p.key && o.end != p.end }
		if len(had) > 1 || (len(had) == 1 && slices.ContainsFunc(slices.Concat(s.Permissions, wanted), sharesKey)) {
			edits = append(edits, a.revoke(had[0]))
		}
		edits = append(edits, a.grant(p))
	}
	for _, p := range s.Permissions {
		if !slices.ContainsFunc(wanted, p.hasRangeOf) {
			edits = append(edits, a.revoke(p))
		}
	}
	return edits
}

func (a roleArgs) grant(p permission) edit {
	kind, _ := clientv3.StrToPermissionType(p.kind) // see checkRole
	return edit{"grant " + p.String(), func(ctx context.Context, c *clientv3.Client) error {
		return errorOf(c.RoleGrantPermission(ctx, a.Name, p.key, p.end, kind))
	}}
}

func (a roleArgs) revoke(p permission) edit {
	return edit{"revoke " + p.String(), func(ctx context.Context, c *clientv3.Client) error {
		return errorOf(c.RoleRevokePermission(ctx, a.Name, p.key, p.end))
	}}
}
