package programtest

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"go.etcd.io/etcd/api/v3/version"
)

// Layout is one of the ways in which people have etcd on their hosts. Its files are in
// testdata/layouts/NAME: host has those of a member. A host on which no member ran yet has
// what a package installs, which is all below host/usr, and the files in spare.
type Layout struct {
	Name    string
	Unit    string
	Program string // the path of etcd
	DataDir string
	WorkDir string // of the unit; whoever installs etcd makes it
	TLS     bool   // members have the certificates of KubesprayCerts
	Image   bool   // the unit starts a container, whose image has a tag
}

// Layouts are all that are in testdata/layouts.
var Layouts = []Layout{
	// Kubernetes the hard way, kubeasz, many roles for Ansible.
	{Name: "flags-in-unit", Unit: "etcd.service", Program: "/usr/local/bin/etcd", DataDir: "/var/lib/etcd", WorkDir: "/var/lib/etcd"},
	{Name: "kubespray", Unit: "etcd.service", Program: "/usr/local/bin/etcd", DataDir: "/var/lib/etcd", TLS: true},
	// RHEL, Fedora, and the guides of Patroni.
	{Name: "rhel", Unit: "etcd.service", Program: "/usr/bin/etcd", DataDir: "/var/lib/etcd/default.etcd", WorkDir: "/var/lib/etcd"},
	{Name: "debian", Unit: "etcd.service", Program: "/usr/bin/etcd", DataDir: "/var/lib/etcd/default"},
	{Name: "debian-flat", Unit: "etcd.service", Program: "/usr/bin/etcd", DataDir: "/var/lib/etcd"},
	{Name: "config-file", Unit: "etcd.service", Program: "/usr/local/bin/etcd", DataDir: "/var/lib/etcd"},
	{Name: "container-linux", Unit: "etcd-member.service", Program: "/usr/lib/coreos/etcd-wrapper", DataDir: "/data/etcd", Image: true},
	{Name: "wal-dir", Unit: "etcd.service", Program: "/usr/local/bin/etcd", DataDir: "/var/lib/etcd"},
	{Name: "container", Unit: "etcd.service", Program: "/usr/local/bin/etcd", DataDir: "/var/lib/etcd", Image: true},
	{Name: "start-script", Unit: "etcd.service", Program: "/usr/local/bin/etcd", DataDir: "/var/lib/etcd"},
}

// KubesprayCerts is where kubespray puts the certificates of a host, by the names that they
// have in a sandbox. %H is the host's name.
var KubesprayCerts = map[string]string{
	"ca.pem":       "/etc/ssl/etcd/ssl/ca.pem",
	"peer.pem":     "/etc/ssl/etcd/ssl/member-%H.pem",
	"peer-key.pem": "/etc/ssl/etcd/ssl/member-%H-key.pem",
}

// Host is what differs from host to host in the files of a layout.
type Host struct {
	Name     string
	Host     string // in its advertised URLs: an address or a DNS name
	Listen   string // the address that etcd listens on
	Loopback string // further URLs for clients, after a comma
	User     string // of the unit
	Initial  string // ETCD_INITIAL_CLUSTER
	Spare    bool
}

// Files returns the files of a host by path. root is the project's folder. Tags of container
// images are those of the etcd that is part of etcdplay.
func (l Layout) Files(root string, h Host) (map[string]string, error) {
	fill := strings.NewReplacer("@NAME@", h.Name, "@NODE@", h.Name, "@HOST@", h.Host, "@LISTEN@", h.Listen,
		"@LOOPBACK@", h.Loopback, "@USER@", h.User, "@INITIAL@", h.Initial, "@TAG@", "v"+version.Version)
	files := map[string]string{}
	read := func(folder string) error {
		top := filepath.Join(root, "testdata", "layouts", l.Name, folder)
		return filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			text, err := os.ReadFile(path)
			files[strings.TrimPrefix(path, top)] = fill.Replace(string(text))
			return err
		})
	}
	if err := read("host"); err != nil || !h.Spare {
		return files, err
	}
	maps.DeleteFunc(files, func(path, _ string) bool { return !strings.HasPrefix(path, "/usr/") })
	if _, err := os.Stat(filepath.Join(root, "testdata", "layouts", l.Name, "spare")); err != nil {
		return files, nil
	}
	return files, read("spare")
}

// membership matches what a playbook has to change in a member's settings: the value of
// --initial-cluster and its state, in flags, variables and YAML.
var membership = regexp.MustCompile(`(?i)(initial[-_]cluster(?:[-_]state)?["']?(?:=|:? +)["']?)[^\s"'\\]+`)

// token matches a line that sets the cluster's token, which playbooks add where there is none.
var token = regexp.MustCompile(`(?im)^[^\n#]*initial[-_]cluster[-_]token[^\n]*\n`)

// Settings returns the text of a host's file without what belongs to the host or to its
// membership: two members of one cluster have the same then, and one that was replaced has
// what it had before.
func Settings(text string, h Host) string {
	text = membership.ReplaceAllString(token.ReplaceAllString(text, ""), "${1}...")
	return strings.NewReplacer(h.Name, "@NAME@", h.Host, "@HOST@", h.Listen, "@LISTEN@").Replace(text)
}
