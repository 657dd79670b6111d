package pki

import "bytes"

const explicitCurve = "has explicit curve parameters, which etcd does not accept, and which LibreSSL on macOS writes by default"

// primeField is the DER form of the OID 1.2.840.10045.1.1. It occurs only where a curve is spelled out instead of named.
var primeField = []byte{0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x01, 0x01}

// hasExplicitCurve is for a certificate or a key that cannot be parsed.
func hasExplicitCurve(der []byte) bool { return bytes.Contains(der, primeField) }
