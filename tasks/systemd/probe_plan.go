package systemd

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Plan implements engine.StartProber. A removal needs a probe if a member is added after it, unless the run has
// added that member's successor before.
func (prober) Plan(c engine.Cluster, changes []engine.Step) map[int]engine.StartProbe {
	probes := map[int]engine.StartProbe{}
	successors := 0
	for i, s := range changes {
		switch {
		case addsMember(s):
			successors++
		case !removesMember(s) || s.Idle:
		case successors > 0:
			successors--
		default:
			successors--
			probes[i] = planProbe(c, changes[:i], changes[i:])
		}
	}
	return probes
}

func addsMember(s engine.Step) bool {
	return s.Type == "etcd_member_add" || s.Type == "etcd2_member_add"
}

func removesMember(s engine.Step) bool {
	return s.Type == "etcd_member_remove" || s.Type == "etcd2_member_remove"
}

// planProbe returns the probe for the removal with which rest begins.
func planProbe(c engine.Cluster, before, rest []engine.Step) engine.StartProbe {
	added := slices.IndexFunc(rest, addsMember)
	if added < 0 {
		return engine.StartProbe{}
	}
	started := slices.IndexFunc(rest[added:], func(s engine.Step) bool {
		return changesMemberUnit(c, s) && unitArgs{State: textOf(s.Args, "state")}.starts()
	})
	if started < 0 {
		return engine.StartProbe{Host: "the new member's host", WhyNot: "no systemd_unit task starts the new member"}
	}
	p := engine.StartProbe{Host: rest[added+started].Host}
	isStoppedFirst := slices.ContainsFunc(before, func(s engine.Step) bool { return s.Host == p.Host && s.Type == "systemd_unit" })
	switch {
	case !etcdunit.TraitsOf(c.On(p.Host).Unit).IsUnit:
		p.WhyNot = "the kubelet would start the pod again after a reboot in the middle of a probe"
	case rest[0].Interrupts == p.Host && !isStoppedFirst:
		p.WhyNot = "the playbook removes a serving member before it stops it"
	default:
		p.Edit, p.WhyNot = findEdit(c, p.Host, rest[:added+started])
	}
	return p
}

// findEdit returns the change that configures the member on a host. A probe cannot judge a host
// that the run changes in a further way, since that change may be what lets etcd start.
func findEdit(c engine.Cluster, host string, changes []engine.Step) (edit engine.Step, whyNot string) {
	for _, s := range changes {
		switch {
		case s.Host != host, isAnticipated(c, s):
		case s.Type == "etcd_configure" && edit.Type == "" && isGiven(s.Args, "member"):
			edit = s
		case !s.Idle:
			return engine.Step{}, "a task of the type " + s.Type + " changes that host after the removal, and etcd may need that change"
		}
	}
	if edit.Type == "" {
		return edit, "no etcd_configure task writes the settings of the new member"
	}
	return edit, ""
}

// isAnticipated reports whether a probe allows for the change.
func isAnticipated(c engine.Cluster, s engine.Step) bool {
	switch s.Type {
	case "move": // of old data, which etcd does not read in a probe
		return true
	case "directory", "chown":
		return textOf(s.Args, "path") == c.On(s.Host).DataDir
	case "file", "systemd_dropin": // shipped playbooks have them without content, for sites to override
		return s.Args != cty.NilVal && s.Args.GetAttr("content").IsNull() && textOf(s.Args, "state") != "absent"
	}
	return changesMemberUnit(c, s)
}

func changesMemberUnit(c engine.Cluster, s engine.Step) bool {
	return s.Type == "systemd_unit" && s.Host != "" && textOf(s.Args, "unit") == c.On(s.Host).Unit
}

// isGiven reports whether an object, which may be cty.NilVal, has a known value for an attribute.
func isGiven(object cty.Value, name string) bool {
	if object == cty.NilVal || !object.Type().IsObjectType() || !object.Type().HasAttribute(name) {
		return false
	}
	return object.GetAttr(name).IsWhollyKnown() && !object.GetAttr(name).IsNull()
}

// textOf returns a string attribute; "" unless it is given.
func textOf(object cty.Value, name string) string {
	if !isGiven(object, name) {
		return ""
	}
	return object.GetAttr(name).AsString()
}
