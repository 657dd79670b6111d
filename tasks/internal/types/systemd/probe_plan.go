package systemd

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/types/configure"
)

// Plan implements engine.StartProber. A removal needs a probe if a member is added after it, unless the run has
// added that member's successor before.
func (prober) Plan(c engine.Cluster, changes []engine.Step) map[int]engine.StartProbe {
	probes := map[int]engine.StartProbe{}
	successors := 0
	for i, s := range changes {
		switch {
		case s.Purpose == engine.AddsMember:
			successors++
		case s.Purpose != engine.RemovesMember || s.Idle:
		case successors > 0:
			successors--
		default:
			successors--
			probes[i] = planProbe(c, changes[:i], changes[i:])
		}
	}
	return probes
}

// planProbe returns the probe for the removal with which rest begins.
func planProbe(c engine.Cluster, before, rest []engine.Step) engine.StartProbe {
	added := slices.IndexFunc(rest, func(s engine.Step) bool { return s.Purpose == engine.AddsMember })
	if added < 0 {
		return engine.StartProbe{}
	}
	started := slices.IndexFunc(rest[added:], func(s engine.Step) bool {
		return s.Host != "" && s.Deed.StateOf(c.On(s.Host).Unit).Starts()
	})
	if started < 0 {
		return engine.StartProbe{Host: "the new member's host", WhyNot: "no systemd_unit task starts the new member"}
	}
	p := engine.StartProbe{Host: rest[added+started].Host}
	isStoppedFirst := slices.ContainsFunc(before, func(s engine.Step) bool { return s.Host == p.Host && s.Purpose == engine.RunsUnit })
	whyNoProbe := etcdunit.TraitsOf(c.On(p.Host).Unit).WhyNoProbe
	switch {
	case whyNoProbe != "":
		p.WhyNot = whyNoProbe
	case rest[0].Interrupts == p.Host && !isStoppedFirst:
		p.WhyNot = "the playbook removes a serving member before it stops it"
	default:
		p.Edits, p.WhyNot = findEdits(c, p.Host, rest[:added+started])
	}
	return p
}

// findEdits returns the changes that write the files of the member on a host. A probe cannot judge a host
// that the run changes in a further way, since that change may be what lets etcd start.
func findEdits(c engine.Cluster, host string, changes []engine.Step) (edits []engine.Step, whyNot string) {
	changes = lists.Filter(changes, func(s engine.Step) bool { return s.Host == host })
	for _, s := range changes {
		switch {
		case isAnticipated(c, s, changes):
		case s.Deed.File != "" && !s.Args.GetAttr("content").IsKnown() && hasSettings(c.On(host), s):
			return nil, explainUnknownFile(s.Deed.File)
		case s.Idle && isRemoval(s):
		case s.Deed.File != "", fitsConfigure(s):
			edits = append(edits, s)
		case !s.Idle:
			return nil, "a task of the type " + s.Type + " changes that host after the removal, and etcd may need that change"
		}
	}
	if len(edits) == 0 {
		return nil, "no task of the type etcd_configure, systemd_dropin or file writes the settings of the new member"
	}
	return edits, ""
}

// isAnticipated reports whether a probe allows for one of the changes of a host.
func isAnticipated(c engine.Cluster, s engine.Step, changes []engine.Step) bool {
	switch s.Purpose {
	case engine.MovesData: // of old data, which etcd does not read in a probe
		return true
	case engine.SetsOwner:
		return s.Deed.Path == c.On(s.Host).DataDir || isAnticipatedDirectory(s, changes)
	case engine.RunsUnit:
		return s.Deed.IsOnUnit(c.On(s.Host).Unit)
	}
	return s.Deed.IsEmpty
}

// isAnticipatedDirectory reports whether a step makes a directory for files that a probe leaves out, or makes it as
// probe.sh does: for root, with mode 0755.
func isAnticipatedDirectory(s engine.Step, changes []engine.Step) bool {
	inside := lists.Filter(changes, func(other engine.Step) bool { return strings.HasPrefix(other.Deed.File, s.Deed.Path+"/") })
	if s.Deed.Path == "" || len(inside) == 0 {
		return false
	}
	isProbed := func(file engine.Step) bool {
		return file.Args.GetAttr("content").IsKnown() && !isBlankDraft(textOf(file.Args, "content"))
	}
	isRoot := func(arg string) bool {
		isUnknown := s.Args.Type().HasAttribute(arg) && !s.Args.GetAttr(arg).IsKnown()
		return !isUnknown && slices.Contains([]string{"", "root", "0"}, textOf(s.Args, arg))
	}
	isLikeProbe := strings.TrimPrefix(textOf(s.Args, "mode"), "0") == "755" && isRoot("owner") && isRoot("group")
	return isLikeProbe || !slices.ContainsFunc(inside, isProbed)
}

// hasSettings reports whether the file of a step is known to be one of the member's unit, without a look at the host.
func hasSettings(c engine.Cluster, s engine.Step) bool {
	return s.Deed.File == c.EnvFile || (s.Purpose == engine.WritesDropin && s.Deed.IsOnUnit(c.Unit))
}

func isRemoval(s engine.Step) bool { return s.Deed.File != "" && s.Args.GetAttr("content").IsNull() }

// fitsConfigure reports whether a probe can pass the arguments of a step to etcd_configure.
func fitsConfigure(s engine.Step) bool {
	switch edit := s.Deed.Edit; {
	case s.Purpose != engine.EditsSettings:
		return false
	case edit.SetsMember:
		return isGiven(s.Args, "member")
	default:
		hasOnlySettings := !edit.FitsVersion && !edit.SwitchesHTTP && !isGiven(s.Args, "data_dir")
		return s.Type == configure.Configure().Name && isGiven(s.Args, "settings") && hasOnlySettings
	}
}

// isGiven reports whether an object, which may be cty.NilVal, has a known value for an attribute.
func isGiven(object cty.Value, name string) bool {
	hasAttribute := object != cty.NilVal && object.Type().IsObjectType() && object.Type().HasAttribute(name)
	return hasAttribute && object.GetAttr(name).IsWhollyKnown() && !object.GetAttr(name).IsNull()
}
