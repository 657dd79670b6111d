package engine

// Install is the inventory's permission to install etcd on a host that lacks it. Empty fields have their defaults.
type Install struct {
	Version        string // the wanted one, with three numbers
	IsAnyPatch     bool   // only the minor version is stated, and Version is its newest known release
	Source, SHA256 string // as for the task type etcd_program
	Binary         string // the absolute path on the hosts
}

// Certificates is where the members' certificates come from. Its paths are on the operator's machine, and only one of
// CAKeyFile, SignCommand and Directory is set.
type Certificates struct {
	CAFile, CAKeyFile, SignCommand, Directory string

	ValidFor       string
	Names          []string
	ClientCertAuth bool // for members that have no settings yet
}

// ClientCertRule is what an inventory says about the certificates of clients. It is "" if the inventory says nothing.
type ClientCertRule string

const (
	// ClientCertsRequired is client_cert_auth = true. It excludes http too.
	ClientCertsRequired ClientCertRule = "required"
	// ClientCertsOnHTTPS is only a ca_file in server_tls. That describes the listeners with https, and no others.
	ClientCertsOnHTTPS ClientCertRule = "on https"
	// ClientCertsOptional is client_cert_auth = false.
	ClientCertsOptional ClientCertRule = "optional"
)

// Requires reports whether a client that uses https needs a certificate.
func (r ClientCertRule) Requires() bool { return r == ClientCertsRequired || r == ClientCertsOnHTTPS }
