package sandbox

import (
	"fmt"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// The names of etcd's unit, drop-in and data directory on Container Linux, which every
// host of a sandbox has unless it has Debian's layout.
const (
	Unit    = "etcd-member.service"
	DropIn  = "20-clct-etcd-member.conf"
	DataDir = "/var/lib/etcd"

	wrapperPath = "/usr/lib/coreos/etcd-wrapper"
)

// unitText is the unit of Container Linux. Its comment says what differs in a sandbox.
// The task type etcd_program recognises it by the first line.
const unitText = `# etcd-member.service as Container Linux has it. In a sandbox RestartSec is 1s
# instead of 10s and a unit that cannot start is given up after three attempts;
# the condition keeps a spare host, which has no drop-in yet, idle at boot.
[Unit]
Description=etcd (System Application Container)
Documentation=https://github.com/coreos/etcd
Wants=network-online.target network.target
After=network-online.target
Conflicts=etcd.service etcd2.service
ConditionPathExists=/etc/systemd/system/etcd-member.service.d/20-clct-etcd-member.conf
StartLimitIntervalSec=10s
StartLimitBurst=3

[Service]
Type=notify
Restart=on-failure
RestartSec=1s
TimeoutStartSec=0
LimitNOFILE=40000
%sEnvironment="ETCD_DATA_DIR=/var/lib/etcd"
ExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS

[Install]
WantedBy=multi-user.target
`

// renderUnit returns the text of a unit with the version of the container image ("" leaves
// it out), and with API 2 enabled if api is 2.
func renderUnit(unit, version string, api int) string {
	more := ""
	if version != "" {
		more = fmt.Sprintf("Environment=%q\n", "ETCD_IMAGE_TAG=v"+version)
	}
	if api == 2 {
		more += "Environment=\"ETCD_ENABLE_V2=true\"\n"
	}
	return fmt.Sprintf(unit, more)
}

// installEtcdctl gives a host the etcdctl from the folder of its etcd, if there is one.
// Paths in its arguments have to be relative to the root directory of the host.
func (s *Sandbox) installEtcdctl(h Host, etcd string) error {
	program := filepath.Join(filepath.Dir(etcd), "etcdctl")
	if _, err := os.Stat(program); err != nil {
		return nil // a playbook that needs it reports that it is missing
	}
	const file = "opt/bin/etcdctl"
	if err := writeHostFile(s.HostRoot(h.Name), file, "#!/bin/sh\nexec "+shellword.Quote(program)+" \"$@\"\n"); err != nil {
		return err
	}
	return os.Chmod(filepath.Join(s.HostRoot(h.Name), file), 0o755)
}

// refusal takes the place of programs that speak to this machine's systemd.
const refusal = `#!/bin/sh
echo "${0##*/} would act on this machine, and not on the host of the sandbox. Playbooks have the task type systemd_unit; see also etcdplay sandbox --help." >&2
exit 1
`

// createHost creates the root directory of one host.
func (s *Sandbox) createHost(h Host, etcd etcdBinary) error {
	root := s.HostRoot(h.Name)
	for _, d := range []string{"etc/systemd/system/multi-user.target.wants", "run", "tmp", "var/lib", "var/log"} {
		if err := os.MkdirAll(filepath.Join(root, d), 0o755); err != nil {
			return err
		}
	}
	files := map[string]string{
		"etc/hostname":   h.Name + "\n",
		"etc/machine-id": supervisor.NewID() + "\n",
	}
	for _, name := range supervisor.Refused {
		files[filepath.Join(supervisor.RefusedDir, name)] = refusal
	}
	switch {
	case s.meta.Layout != nil:
	case s.meta.Debian:
		files["usr/lib/systemd/system/"+debianUnitName] = renderUnit(debianUnit, "", s.API())
		files[debianFile] = "# etcd's flags can stand here as variables; see etcd --help.\n"
		if !h.Spare {
			files[debianFile] = s.renderVariables(h)
		}
	default:
		files["usr/lib/systemd/system/"+Unit] = renderUnit(unitText, etcd.version, s.API())
		if !h.Spare {
			files["etc/systemd/system/"+Unit+".d/"+DropIn] = s.renderDropIn(h)
		}
	}
	for name, text := range files {
		if err := writeHostFile(root, name, text); err != nil {
			return err
		}
	}
	if s.meta.Layout != nil {
		return s.installLayout(h, root, etcd)
	}
	if err := s.installEtcd(root, etcd); err != nil {
		return err
	}
	if s.meta.Debian && h.Spare {
		return nil // if enabled, it would start a separate cluster at boot
	}
	return os.Symlink("/usr/lib/systemd/system/"+s.Unit(),
		filepath.Join(root, "etc/systemd/system/multi-user.target.wants", s.Unit()))
}

// renderDropIn returns the drop-in of a member of the first cluster, in the form that
// the Container Linux Config Transpiler generates.
func (s *Sandbox) renderDropIn(h Host) string {
	var b strings.Builder
	b.WriteString("[Service]\nExecStart=\nExecStart=" + wrapperPath + " $ETCD_OPTS")
	for _, f := range s.memberFlags(h) {
		value := strings.NewReplacer("%", "%%", "$", "$$").Replace(f[1])
		fmt.Fprintf(&b, " \\\n  --%s=%q", f[0], value)
	}
	b.WriteString("\n")
	return b.String()
}

// initialCluster returns the first members as etcd's --initial-cluster has them.
func (s *Sandbox) initialCluster() string {
	initial := lists.Map(s.members(), func(m Host) string { return m.MemberName() + "=" + m.PeerURL() })
	return strings.Join(initial, ",")
}

// memberFlags returns the flags of a member of the first cluster.
func (s *Sandbox) memberFlags(h Host) [][2]string {
	flags := [][2]string{
		{"name", h.Name},
		{"listen-peer-urls", h.PeerURL()},
		{"listen-client-urls", strings.Join(h.listenClientURLs(), ",")},
		{"initial-advertise-peer-urls", h.PeerURL()},
		{"initial-cluster", s.initialCluster()},
		{"initial-cluster-state", "new"},
		{"initial-cluster-token", s.meta.Token},
	}
	if s.meta.Quota > 0 {
		flags = append(flags, [2]string{"quota-backend-bytes", fmt.Sprint(s.meta.Quota)})
	}
	if h.Secure {
		flags = append(flags, certificateFlags()...)
	}
	return append(flags, [2]string{"advertise-client-urls", h.ClientURL()})
}

// renderInventory returns the inventory of the sandbox for playbooks.
func (s *Sandbox) renderInventory() []byte {
	var members, spares []string
	for _, h := range s.meta.Hosts {
		if h.Spare {
			spares = append(spares, hclString(h.Name))
		} else {
			members = append(members, hclString(h.Name))
		}
	}
	if len(members) == 0 {
		members, spares = spares, nil
	}
	if s.meta.Layout != nil {
		return s.renderAddresses(members, spares)
	}
	owner, group := OwnerNames()
	var b strings.Builder
	fmt.Fprintf(&b, `inventory {
  language = 1
}

connection "sandbox" {
  dir = %s
}

cluster %s {
  token    = %s
  api      = %d
  scheme   = %s
  layout   = %s
  unit     = %s
  dropin   = %s
  data_dir = %s
  user     = %s
  group    = %s
  members  = [%s]
%s}
`, hclString(s.Dir), hclString(s.meta.Cluster), hclString(s.meta.Token), s.API(), hclString(s.meta.Hosts[0].scheme()), hclString(s.layoutName()), hclString(s.Unit()), hclString(DropIn),
		hclString(s.DataDir()), hclString(owner), hclString(group), strings.Join(members, ", "), s.securityBlocks())
	for _, h := range s.meta.Hosts {
		listen := lists.Map(h.listenClientURLs(), hclString)
		// By default a member listens on all addresses, which here are those of every host.
		fmt.Fprintf(&b, `
host %[1]s {
  address = %[2]s

  member {
    listen_client_urls = [%[6]s]
    client_urls        = [%[3]s]
    listen_peer_urls   = [%[4]s]
    peer_urls          = [%[4]s]
%[5]s  }
}
`, hclString(h.Name), hclString(h.Address), hclString(h.ClientURL()), hclString(h.PeerURL()), renderSettings(s.meta.Settings[h.Name]), strings.Join(listen, ", "))
	}
	if len(spares) > 0 {
		fmt.Fprintf(&b, "\ngroup \"spares\" {\n  hosts = [%s]\n}\n", strings.Join(spares, ", "))
	}
	return []byte(b.String())
}

// renderSettings returns the argument settings of a member; "" if there are none.
func renderSettings(settings map[string]string) string {
	var all []string
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		all = append(all, hclString(flag)+" = "+hclString(settings[flag]))
	}
	if len(all) == 0 {
		return ""
	}
	return "    settings           = { " + strings.Join(all, ", ") + " }\n"
}

// OwnerNames returns the user and the group that own everything in a sandbox.
func OwnerNames() (owner, group string) {
	owner, group = fmt.Sprint(os.Getuid()), fmt.Sprint(os.Getgid())
	if u, err := user.LookupId(owner); err == nil {
		owner = u.Username
	}
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return owner, group
}

// hclString quotes s for HCL, where templates begin with ${ and %{.
func hclString(s string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(fmt.Sprintf("%q", s))
}
