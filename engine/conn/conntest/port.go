package conntest

import (
	"net"
	"testing"
)

// FreePort returns a TCP port on which nothing listens at a loopback address. On 127.0.0.1, any outgoing connection may
// take the port before the test's server does, so a test either gives its server another address or tries again.
func FreePort(t testing.TB, address string) int {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}
