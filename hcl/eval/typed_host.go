package eval

// hostValue is HostType for a typed function.
type hostValue struct {
	Name    string            `cty:"name"`
	Address string            `cty:"address"`
	Labels  map[string]string `cty:"labels"`
	Member  hostMember        `cty:"member"`
}

// hostMember is HostMemberType.
type hostMember struct {
	Name          string    `cty:"name"`
	Peers         []string  `cty:"peer_urls"`
	Clients       []string  `cty:"client_urls"`
	ListenPeers   []string  `cty:"listen_peer_urls"`
	ListenClients []string  `cty:"listen_client_urls"`
	TLS           *tlsFiles `cty:"server_tls"`
}

// tlsFiles is ServerTLSType.
type tlsFiles struct {
	Cert     *string `cty:"cert_file"`
	Key      *string `cty:"key_file"`
	CA       *string `cty:"ca_file"`
	Auth     bool    `cty:"client_cert_auth"`
	PeerCert *string `cty:"peer_cert_file"`
	PeerKey  *string `cty:"peer_key_file"`
	PeerCA   *string `cty:"peer_ca_file"`
	PeerAuth bool    `cty:"peer_client_cert_auth"`
}

func (m hostMember) files() tlsFiles {
	if m.TLS == nil {
		return tlsFiles{}
	}
	return *m.TLS
}
