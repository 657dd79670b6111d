package inventory

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// setupArgument is an argument of the cluster block that a member block may state for its own host.
type setupArgument struct {
	name      string
	inCluster func(*engine.Cluster) *string
	found     func(engine.Installation) string
}

func setupArguments() []setupArgument {
	return []setupArgument{
		{"unit", func(c *engine.Cluster) *string { return &c.Unit }, func(i engine.Installation) string { return i.Unit }},
		{"env_file", func(c *engine.Cluster) *string { return &c.EnvFile }, func(i engine.Installation) string { return i.EnvFile }},
		{"data_dir", func(c *engine.Cluster) *string { return &c.DataDir }, func(i engine.Installation) string { return i.DataDir }},
		{"user", func(c *engine.Cluster) *string { return &c.User }, func(i engine.Installation) string { return i.User }},
		{"group", func(c *engine.Cluster) *string { return &c.Group }, func(i engine.Installation) string { return i.Group }},
	}
}

func setupFields() []field {
	const def = "from the cluster block; else read from the host; else derived from another member"
	return []field{
		{name: "unit", ty: cty.String, kind: engine.UnitName, check: checkOwnService, def: def, doc: "The systemd service that runs this member."},
		{name: "env_file", ty: cty.String, kind: engine.AbsPath, def: def, doc: "With layout debian, the environment file of this member."},
		{name: "data_dir", ty: cty.String, kind: engine.AbsPath, def: def, doc: "The data directory of this member."},
		{name: "user", ty: cty.String, check: checkUser, def: def, doc: "The owner of this member's data directory."},
		{name: "group", ty: cty.String, check: checkUser, def: def, doc: "The group of this member's data directory."},
	}
}

func checkOwnService(s string) string {
	if s == engine.StaticPod {
		return "kubeadm runs all members of a cluster or none. Write this unit in the cluster block."
	}
	return checkService(s)
}

// checkDataDir checks the data directory of a block.
func (r *reader) checkDataDir(b *block) {
	if dir := b.stringOr("data_dir", ""); dir != "" && systemDirProblem(dir) != "" {
		r.add(diag.BadDataDir, "Invalid data directory", b.ranges["data_dir"], b.place,
			`%s Playbooks move the data directory, so it must contain only the data of etcd. Write for example "/var/lib/etcd".`, systemDirProblem(dir))
	}
}

// stated returns an argument of the host's member block; "" if it is not written.
func (h *host) stated(argument string) string {
	if h.member == nil {
		return ""
	}
	return h.member.stringOr(argument, "")
}

// hostsOf returns the members of a cluster in their order, and then the hosts that belong to no cluster.
func (inv *Inventory) hostsOf(c *cluster) (all []*host) {
	for _, name := range c.spec.Members {
		if h := inv.hostNamed[name]; h != nil {
			all = append(all, h)
		}
	}
	for _, h := range inv.hosts {
		if _, isMember := inv.memberOf[h.spec.Name]; !isMember {
			all = append(all, h)
		}
	}
	return all
}

// ownValue returns what is known of an argument on the host itself. read is false if the inventory states it.
func (c *cluster) ownValue(h *host, a setupArgument) (value string, read bool) {
	if value := cmp.Or(h.stated(a.name), *a.inCluster(&c.stated)); value != "" {
		return value, false
	}
	if found := c.found[h.spec.Name]; found.HasMember() && (a.name != "env_file" || c.spec.Layout == "debian") { // else it shows the defaults of a package
		return a.found(found), true
	}
	return "", false
}

// setSetups gives each host its own unit, user and folders, if they differ between hosts. A host of which
// one is not known gets that of the first member. If the members have their names in it, it gets its own name there.
func (inv *Inventory) setSetups(c *cluster) {
	if !inv.statesSetups && c.found == nil {
		return
	}
	hosts := inv.hostsOf(c)
	own := make([]engine.Cluster, len(hosts))
	for i := range own {
		own[i].ReadFrom = maps.Clone(c.spec.ReadFrom)
	}
	alike := true
	for _, a := range setupArguments() {
		like := inv.settleCommon(c, a, hosts)
		for i, h := range hosts {
			value, read := c.ownValue(h, a)
			switch {
			case value == "":
				value = like(h)
			case read:
				own[i].ReadFrom[a.name] = h.spec.Name
			default:
				delete(own[i].ReadFrom, a.name)
			}
			*a.inCluster(&own[i]) = value
			alike = alike && value == *a.inCluster(&c.spec)
		}
	}
	c.spec.RemoveRoots, c.spec.Setups = c.removeRootsFor(c.spec.DataDir), nil
	if alike {
		return
	}
	c.spec.Setups = make(map[string]engine.Setup, len(hosts))
	for i, o := range own {
		c.spec.Setups[hosts[i].spec.Name] = engine.Setup{
			Unit: o.Unit, EnvFile: o.EnvFile, DataDir: o.DataDir, User: o.User, Group: o.Group, RemoveRoots: c.removeRootsFor(o.DataDir), ReadFrom: o.ReadFrom,
		}
	}
}

// settleCommon sets the cluster's own value of an argument, if only member blocks state it. It returns the
// function that gives the value for a host of which it is not known.
func (inv *Inventory) settleCommon(c *cluster, a setupArgument, hosts []*host) func(*host) string {
	var known []*host
	var values []string
	for _, h := range hosts {
		if value, _ := c.ownValue(h, a); value != "" && inv.memberOf[h.spec.Name] != "" {
			known, values = append(known, h), append(values, value)
		}
	}
	common := a.inCluster(&c.spec)
	c.spec.DataDirAssumed = c.spec.DataDirAssumed && (a.name != "data_dir" || len(known) == 0)
	if len(known) > 0 && *a.inCluster(&c.stated) == "" && !slices.Contains(values, *common) {
		*common = values[0]
	}
	return func(h *host) string {
		if len(known) == 0 || len(known) > 1 && values[0] == values[1] || a.name == "user" || a.name == "group" {
			return *common
		}
		return cmp.Or(renameLike(known[0].resolve(c), h.resolve(c), values[0], len(known) > 1), *common)
	}
}

// renameLike returns the value of one host with its name replaced by that of another; "" if it has no name
// in it. numbered says that the value is known to belong to its host, so that a number alone is enough.
func renameLike(from, to engine.HostSpec, value string, numbered bool) string {
	for _, names := range [][2]string{{from.Member.Name, to.Member.Name}, {from.Name, to.Name}} {
		m := model{host: engine.HostSpec{Name: names[0]}}
		renamed, ok := m.rename(engine.HostSpec{Name: names[1]}, value)
		if ok && names[0] != "etcd" && names[0] != etcdflags.DefaultName { // which are words of the usual names
			return renamed
		}
	}
	if renamed, ok := (&model{host: from}).renumber(to, value); ok && numbered {
		return renamed
	}
	return ""
}

// removeRootsFor returns the directories in which tasks may delete on a host with this data directory.
func (c *cluster) removeRootsFor(dataDir string) []string {
	if c.stated.RemoveRoots == nil && systemDirProblem(dataDir) == "" {
		return []string{dataDir, dataDir + ".*"}
	}
	return c.stated.RemoveRoots
}

// statesOnAll reports whether the cluster block states an argument, or the block of each member does.
func (inv *Inventory) statesOnAll(c *cluster, argument string) bool {
	_, stated := c.block.values[argument]
	return stated || !slices.ContainsFunc(c.spec.Members, func(name string) bool { return inv.hostNamed[name].stated(argument) == "" })
}

// differs reports whether the members do not all have the same value of an argument.
func (a setupArgument) differs(c engine.Cluster) bool {
	return slices.ContainsFunc(c.Members, func(name string) bool { return a.on(c, name) != a.on(c, c.Members[0]) })
}

// on returns the value of an argument on a host.
func (a setupArgument) on(c engine.Cluster, host string) string {
	c = c.On(host)
	return *a.inCluster(&c)
}
