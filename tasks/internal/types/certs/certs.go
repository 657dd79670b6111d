// Package certs has the task types that make, install and prove certificates. A key is made on its host
// and never read from there. The package must not know etcd's API: it works when no member serves.
//
// certificate_files says which certificates a member has. certificate_stage puts new ones beside them,
// certificate_switch puts these in use, and certificate_handshakes proves them. Begin reading at stage.go.
package certs

import (
	"fmt"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{filesType(), membersType(), stageType(), switchType(), authorityType(), handshakesType(), certificatesType()}
}

// localhost is the machine that etcdplay runs on.
const localhost = "localhost"

// wanted is a certificate that a host has, or is to get.
type wanted struct {
	CertFile   string   `play:"cert_file"`
	KeyFile    string   `play:"key_file"`
	Roles      []string `play:"roles"`
	Names      []string `play:"names"`
	CommonName string   `play:"common_name"`
}

func (w wanted) has(role string) bool { return slices.Contains(w.Roles, role) }

// isOfProgram reports whether etcd itself does not use the certificate.
func (w wanted) isOfProgram() bool { return slices.Equal(w.Roles, []string{pki.Client}) }

// trustedCAs is the authorities by which somebody judges certificates.
type trustedCAs struct {
	Role string `play:"role"` // server, client or peer
	Name string `play:"name"` // for messages
	PEM  string `play:"pem"`  // "" for the system roots of this machine
}

func checkWanted(all []wanted) error {
	for _, w := range all {
		unknown := slices.IndexFunc(w.Roles, func(role string) bool { _, ok := pki.Roles[role]; return !ok })
		switch {
		case !isClean(w.CertFile) || !isClean(w.KeyFile):
			return &engine.ArgError{Arg: "wanted", Text: fmt.Sprintf("Write cert_file and key_file as absolute paths, not %q and %q.", w.CertFile, w.KeyFile)}
		case len(w.Roles) == 0 || unknown >= 0:
			return &engine.ArgError{Arg: "wanted", Text: fmt.Sprintf("The roles of %s are %q. Use one or more of server, gateway, client, peer and peer-client.", w.CertFile, w.Roles)}
		}
	}
	return nil
}

func isClean(file string) bool { return path.IsAbs(file) && path.Clean(file) == file && file != "/" }
