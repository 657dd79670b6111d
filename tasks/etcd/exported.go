package etcd

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/trust"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
)

// What other packages use of the internal ones, which have the details.
type (
	// Via is a host object of a playbook.
	Via = access.Via
	// ViaMember is the member of a host object.
	ViaMember = access.ViaMember
	// ViaTLS is the certificate files of the member of a host object.
	ViaTLS = access.ViaTLS
	// Reach is the arguments that say how the cluster is reached.
	Reach = access.Reach
	// CertificateFiles is the files for TLS that etcd would start with on a host.
	CertificateFiles = trust.CertificateFiles
	// Certificate is a certificate that a member shows at one of its URLs.
	Certificate = trust.Certificate
	// HostCertificates is what is known of the certificates of one member.
	HostCertificates = trust.HostCertificates
	// CertificateProblems is what keeps a member from starting, from joining or from serving clients, now or after its next start.
	CertificateProblems = trust.CertificateProblems
)

// ClusterVersion returns the version that the members have agreed on, such as "3.6.0"; "" if it cannot be determined, as
// without a quorum.
func ClusterVersion(ctx context.Context, l engine.Look) string { return access.ClusterVersion(ctx, l) }

// ReadCredential reads a file that the inventory names in a tls or an auth block.
func ReadCredential(arg, path string) ([]byte, error) { return credential.Read(arg, path) }

// CheckCredentials is nil if the certificates and the password that the inventory names can be read and used.
func CheckCredentials(c engine.Cluster) error { return access.CheckCredentials(c) }

// ClientTLS reads the client's certificates.
func ClientTLS(files engine.TLS) (*tls.Config, error) { return access.ClientTLS(files) }

// Password reads the password of etcd's user.
func Password(auth engine.Auth) (string, error) { return credential.Password(auth) }

// LoginRefused is the error of a login that etcd refused; said is etcd's text.
func LoginRefused(auth engine.Auth, password, said string, err error) error {
	return access.LoginRefused(auth, password, said, err)
}

// CredentialsRefused reports whether err is a refused certificate, of either side, or a refused user of etcd.
func CredentialsRefused(err error) bool { return access.CredentialsRefused(err) }

// ReadCertificateFiles reads the files for TLS that the settings name.
func ReadCertificateFiles(ctx context.Context, r conn.Reader, start etcdunit.Start) *CertificateFiles {
	return trust.ReadCertificateFiles(ctx, r, start)
}

// CompareCertificates returns the problems of each host, in their order.
func CompareCertificates(hosts []HostCertificates, own engine.TLS, now time.Time) []CertificateProblems {
	return trust.CompareCertificates(hosts, own, now)
}

// ExplainTLS adds the cause and the remedy to an error of TLS between this program and a member.
func ExplainTLS(err error, files engine.TLS) error { return access.ExplainTLS(err, files) }

// DialWithHosts returns what an http.Transport needs as DialTLSContext if the client's certificate is on the hosts; else nil.
func DialWithHosts(l engine.Look, dial func(context.Context, string) (net.Conn, error)) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return access.DialWithHosts(l, dial)
}

// FindTLSProblems says why a new member with this start, on the task's host, does not fit the TLS of the members in c.
func FindTLSProblems(ctx context.Context, l engine.Look, start etcdunit.Start, c *world.Cluster) (problems []string, err error) {
	return trust.FindTLSProblems(ctx, l, start, c)
}

// FindOpenAccess is the part of FindTLSProblems that reads no file of the host: the new member must not admit clients
// without a certificate if the members refuse them.
func FindOpenAccess(ctx context.Context, l engine.Look, start etcdunit.Start, c *world.Cluster) (problems []string, err error) {
	return trust.FindOpenAccess(ctx, l, start, c)
}

// ListMembers returns the cluster of the first endpoint that answers, without the health of its members.
func ListMembers(ctx context.Context, l engine.Look, endpoints []string) (world.Cluster, error) {
	return access.ListMembers(ctx, l, endpoints)
}

// RequireRoot returns an error that wraps conn.ErrRefused if authentication is on and this program's user lacks the role root.
func RequireRoot(ctx context.Context, l engine.Look, r Reach, c world.Cluster) error {
	return access.RequireRoot(ctx, l, r, c)
}

// Survey reads the state of the cluster: its members, and of each whether it serves a linearizable read, its version, its
// alarms, how far it is behind the leader and whether it has lost writes.
func Survey(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
	return access.Survey(ctx, l, endpoints)
}

// Unheard is a cluster of which no member answered this program; err says why.
func Unheard(c engine.Cluster, err error, refused bool) world.Cluster {
	return access.Unheard(c, err, refused)
}

// UnheardError is the reason why a cluster is not known.
func UnheardError(c world.Cluster) error { return access.UnheardError(c) }

// IsLoggedIn reports whether an earlier request of a run has got a token.
func IsLoggedIn(l engine.Look) bool {
	token, _ := access.KeptToken(l).Read()
	return token != ""
}

// ForgetLogin drops the login of a run, and must be called when the cluster's data is replaced.
func ForgetLogin(l engine.Look) { access.ForgetLogin(l) }

// HasSimpleTokens reports whether authentication is on, with etcd's default tokens.
func HasSimpleTokens(ctx context.Context, l engine.Look, c world.Cluster) bool {
	return access.HasSimpleTokens(ctx, l, c)
}
