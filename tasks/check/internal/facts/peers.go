package facts

// PeerProbe is one attempt to connect from a host to a peer URL of the member list. From and To may be the same host.
type PeerProbe struct {
	From, To string
	URL      string
	Result   PeerResult
}

// PeerResult is how far a PeerProbe has got.
type PeerResult int

const (
	PeerUnknown PeerResult = iota // the attempt proves nothing, as when sshd forbids it
	PeerAccepts

	NameUnresolved
	NoRoute
	PortRefused
	PortFiltered   // no answer at all
	PortProhibited // by a rule of the host that connects

	OtherScheme // TLS at a URL with http, or the other way round

	CertificateUntrusted
	CertificateMisnamed
	CertificateOutOfDate
)

// HasFailed reports whether a member could not connect either.
func (r PeerResult) HasFailed() bool { return r > PeerAccepts }

// IsConnected reports whether the port has accepted the connection.
func (r PeerResult) IsConnected() bool { return r == PeerAccepts || r >= OtherScheme }

// IsAboutCertificate reports whether only the certificate is wrong.
func (r PeerResult) IsAboutCertificate() bool { return r >= CertificateUntrusted }
