package facts

// RefusedLogin is why no login was made on a host that answers. It is zero unless the host key was refused.
type RefusedLogin struct {
	KeyProblem  string // "unknown", "changed", "revoked" or "certificate"
	KeyType     string // of the key that was presented
	Fingerprint string // "" if ssh has not shown it
	Address     string // host:port, which may be that of a jump host
	KnownAs     string // the name under which File lists the host
	File        string // the known_hosts file; "" if no file has decided
}
