package engine

import (
	"net/url"
	"path"
	"slices"
	"strings"
)

// StaticPod is the name that stands in the place of a unit if kubelet runs etcd from kubeadm's manifest.
const StaticPod = "etcd.static-pod"

// IsComposeService reports whether a name stands in the place of a unit for a service of Docker Compose. Such a name is
// compose:FILE#SERVICE, with absolute files that commas separate. It may have the options project, dir, env-file and tool
// as in a URL.
func IsComposeService(unit string) bool {
	if !strings.HasPrefix(unit, "compose:/") {
		return false
	}
	u, err := url.Parse(unit)
	if err != nil || u.Host != "" || u.Fragment == "" || strings.HasPrefix(u.Fragment, "-") {
		return false
	}
	options, err := url.ParseQuery(u.RawQuery)
	paths := slices.Concat(strings.Split(u.Path, ","), options["dir"], options["env-file"])
	hasBadPath := slices.ContainsFunc(paths, func(p string) bool { return !path.IsAbs(p) || path.Clean(p) != p })
	hasOtherTool := slices.ContainsFunc(options["tool"], func(tool string) bool { return tool != "docker-compose" })
	for _, known := range []string{"project", "dir", "env-file", "tool"} {
		delete(options, known)
	}
	return err == nil && !hasBadPath && !hasOtherTool && len(options) == 0
}

// StandsForUnit reports whether a name is that of a member which another supervisor than systemd runs.
func StandsForUnit(name string) bool { return name == StaticPod || IsComposeService(name) }

// Parked is the SubState of that unit while kubelet does not see its manifest, or that of the API server.
const Parked = "parked"

// Installation is how etcd is installed on one host, as far as the host shows it. What is
// "" or nil could not be read there.
type Installation struct {
	// Manager is the program that starts etcd instead of a unit of its own: "kubeadm",
	// "k3s" or "rke2". It is "" if there is none.
	Manager string `json:"manager,omitempty"`
	Unit    string `json:"unit,omitempty"`
	Running bool   `json:"running,omitempty"` // the unit is active
	// Layout is where the settings of the member are: "etcd-member" for a drop-in,
	// "debian" for an environment file, and "other" for any other place.
	Layout  string `json:"layout,omitempty"`
	Dropin  string `json:"dropin,omitempty"`   // with the layout "etcd-member"
	EnvFile string `json:"env_file,omitempty"` // with the layout "debian"

	DataDir string `json:"data_dir,omitempty"` // a path on the host, also if etcd runs in a container
	User    string `json:"user,omitempty"`     // who has to own the data; root if systemd sets the owner at each start
	Group   string `json:"group,omitempty"`
	Token   string `json:"token,omitempty"`

	// Member has the settings of the member; no name and no URLs if the host has none.
	Member MemberSpec `json:"member,omitzero"`

	// Conflicts has a sentence for each of these values on which the settings and the data of the host disagree.
	Conflicts []string `json:"-"`
}

// HasMember reports whether the host has the settings of a member.
func (i Installation) HasMember() bool { return len(i.Member.PeerURLs) > 0 }

// FindModel returns the host whose installation is the model for hosts that have none, in
// the order of names: the first one with a running member, or else the first with settings
// of a member, or else the first with an installation. It returns "" if there is none.
func FindModel(names []string, found map[string]Installation) string {
	for _, fits := range []func(Installation) bool{
		func(i Installation) bool { return i.Running && i.HasMember() },
		Installation.HasMember,
		func(i Installation) bool { return i.Unit != "" || i.Manager != "" },
	} {
		if i := slices.IndexFunc(names, func(name string) bool { return fits(found[name]) }); i >= 0 {
			return names[i]
		}
	}
	return ""
}

// ManagerOf returns the program whose unit this is, if that program runs etcd as a part of
// itself, and else "". Such a unit is never etcd's own.
func ManagerOf(unit string) string {
	for _, m := range []string{"kubelet", "k3s", "rke2"} {
		if rest, ok := strings.CutPrefix(unit, m); ok && strings.HasSuffix(rest, ".service") && strings.IndexAny(rest, ".-@") == 0 {
			return m
		}
	}
	return ""
}
