package signing

import (
	"crypto/x509"
	"fmt"
	"strings"
)

// TokenKeys has the kind of key for each method by which etcd signs JWTs. It is zero for a shared secret.
var TokenKeys = map[string]KeyKind{
	"HS256": {}, "HS384": {}, "HS512": {},
	"RS256": {Algorithm: x509.RSA}, "RS384": {Algorithm: x509.RSA}, "RS512": {Algorithm: x509.RSA},
	"PS256": {Algorithm: x509.RSA}, "PS384": {Algorithm: x509.RSA}, "PS512": {Algorithm: x509.RSA},
	"ES256": {x509.ECDSA, 256}, "ES384": {x509.ECDSA, 384}, "ES512": {x509.ECDSA, 521},
	"EdDSA": {Algorithm: x509.Ed25519},
}

// ParseTokenOptions returns the options in a value of auth-token, as far as etcd accepts their form.
func ParseTokenOptions(value string) (map[string]string, error) {
	options := map[string]string{}
	for _, option := range strings.Split(value, ",")[1:] {
		name, value, _ := strings.Cut(option, "=")
		if _, twice := options[name]; twice || strings.Count(option, "=") != 1 {
			return options, fmt.Errorf("write each option once, as NAME=VALUE, not %q", option)
		}
		options[name] = value
	}
	return options, nil
}
