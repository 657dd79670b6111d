package sandbox

import (
	"fmt"
	"strings"
)

// The names of etcd's unit, settings and program in Debian's package.
const (
	debianUnitName = "etcd.service"
	debianFile     = "etc/default/etcd"
	debianProgram  = "/usr/bin/etcd"
)

// debianUnit is Debian's unit.
const debianUnit = `# etcd.service as Debian's package has it. In a sandbox a unit that cannot start
# is given up after three attempts.
[Unit]
Description=etcd - highly-available key value store
Documentation=https://etcd.io/docs
After=network.target
Wants=network-online.target
StartLimitIntervalSec=10s
StartLimitBurst=3

[Service]
Environment=DAEMON_ARGS=
Environment=ETCD_NAME=%%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
%sEnvironmentFile=-/etc/default/%%p
Type=notify
ExecStart=/usr/bin/etcd $DAEMON_ARGS
Restart=on-abnormal
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`

// layoutName is the name of the layout in an inventory.
func (s *Sandbox) layoutName() string {
	if s.meta.Debian {
		return "debian"
	}
	return "etcd-member"
}

// Unit is the unit that runs a member.
func (s *Sandbox) Unit() string { return s.layout().Unit }

// DataDir is the data directory of a member, as seen on its host.
func (s *Sandbox) DataDir() string { return s.layout().DataDir }

// layout returns how etcd is installed on the hosts.
func (s *Sandbox) layout() Layout {
	switch {
	case s.meta.Layout != nil:
		return *s.meta.Layout
	case s.meta.Debian:
		return Layout{Unit: debianUnitName, Program: debianProgram, DataDir: DataDir + "/default"}
	}
	return Layout{Unit: Unit, Program: wrapperPath, DataDir: DataDir, Image: true}
}

// renderVariables returns the environment file of a member of the first cluster.
func (s *Sandbox) renderVariables(h Host) string {
	var b strings.Builder
	for _, f := range s.memberFlags(h) {
		fmt.Fprintf(&b, "ETCD_%s=%q\n", strings.ToUpper(strings.ReplaceAll(f[0], "-", "_")), f[1])
	}
	return b.String()
}
