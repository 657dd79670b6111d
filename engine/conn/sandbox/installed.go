package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Layout is how etcd is installed on the hosts of a sandbox, where that is neither
// Container Linux's way nor Debian's.
type Layout struct {
	Unit    string // that runs a member, such as "etcd.service"
	Program string // the path of etcd, which the sandbox puts there
	DataDir string // of a member
	WorkDir string `json:",omitempty"` // a folder that every host has from the beginning; may be empty
	Image   bool   `json:",omitempty"` // the unit starts etcd in a container; Program then runs the version of ETCD_IMAGE_TAG

	// Certificates are paths at which the hosts have copies of the certificates that
	// Options.TLS gives them, by the name of the original: "ca.pem", "peer.pem" and
	// "peer-key.pem", "server.pem" and "server-key.pem". %H is the host's name.
	Certificates map[string]string `json:",omitempty"`

	// Files returns the files of a host by path: the unit, and where a member has its
	// settings. A text that begins with #! is a program. What a member uses has to name
	// the addresses of its host. With a Twin it is nil.
	Files func(h Host, all []Host) (map[string]string, error) `json:"-"`
}

// installLayout writes the files of a host that has a Layout, and enables the unit of a
// member.
func (s *Sandbox) installLayout(h Host, root string, etcd etcdBinary) error {
	if s.meta.Layout.Files == nil {
		return s.installEtcd(root, etcd)
	}
	files, err := s.meta.Layout.Files(h, s.meta.Hosts)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(root, s.meta.Layout.WorkDir), 0o755); err != nil {
		return err
	}
	fragment := ""
	for path, text := range files {
		if filepath.Base(path) == s.Unit() {
			fragment = path
		}
		if err := writeHostFile(root, path, text); err != nil {
			return err
		}
	}
	if err := s.installEtcd(root, etcd); err != nil {
		return err
	}
	if h.Spare {
		return nil
	}
	if fragment == "" {
		return fmt.Errorf("no file of %s is its unit %s", h.Name, s.Unit())
	}
	return os.Symlink(fragment, filepath.Join(root, "etc/systemd/system/multi-user.target.wants", s.Unit()))
}

// writeHostFile writes a file below the root directory of a host, with the folders above.
func writeHostFile(root, path, text string) error {
	p := filepath.Join(root, path)
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		return err
	}
	mode := os.FileMode(0o644)
	if strings.HasPrefix(text, "#!") {
		mode = 0o755
	}
	return os.WriteFile(p, []byte(text), mode)
}

// copyCertificates puts the certificates of a host where its Layout has them.
func (s *Sandbox) copyCertificates(h Host, root string) error {
	for name, path := range s.layout().Certificates {
		from := filepath.Join(root, CertDir, name)
		info, err := os.Stat(from)
		if err != nil {
			return err
		}
		to := filepath.Join(root, strings.ReplaceAll(path, "%H", h.Name))
		if err := copyFile(from, to, info.Mode().Perm()); err != nil {
			return err
		}
	}
	return nil
}

// renderAddresses returns an inventory that says which hosts are members and how to
// connect to them. All else is read from the hosts.
func (s *Sandbox) renderAddresses(members, spares []string) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "inventory {\n  language = 1\n}\n\nconnection \"sandbox\" {\n  dir = %s\n}\n\ncluster %s {\n  members = [%s]\n",
		hclString(s.Dir), hclString(s.meta.Cluster), strings.Join(members, ", "))
	if s.meta.TLS {
		fmt.Fprintf(&b, "\n  tls {\n    ca_file   = %q\n    cert_file = %q\n    key_file  = %q\n  }\n", pkiDir+"/"+caFile, pkiDir+"/"+clientFile, pkiDir+"/"+clientKey)
	}
	b.WriteString("}\n")
	for _, h := range s.meta.Hosts {
		fmt.Fprintf(&b, "\nhost %s {\n  address = %s\n", hclString(h.Name), hclString(h.Address))
		if h.ClientPort != clientPorts()[0] {
			fmt.Fprintf(&b, "\n  member {\n    client_urls = [%s]\n    peer_urls   = [%s]\n  }\n", hclString(h.ClientURL()), hclString(h.PeerURL()))
		}
		b.WriteString("}\n")
	}
	if len(spares) > 0 {
		fmt.Fprintf(&b, "\ngroup \"spares\" {\n  hosts = [%s]\n}\n", strings.Join(spares, ", "))
	}
	return []byte(b.String())
}
