package ssh

import (
	"errors"
	"testing"
)

// TestDropAtJumpHost: ssh notices the end of its helper while it reads or while it writes, depending on which process is faster.
func TestDropAtJumpHost(t *testing.T) {
	const dropped = "kex_exchange_identification: read: Connection reset by peer\r\nConnection reset by 127.0.0.1 port 45253\r\n"
	for ending, isAtJump := range map[string]bool{
		"": false,
		"Connection closed by UNKNOWN port 65535\r\n":                        true,
		"banner exchange: Connection to UNKNOWN port 65535: Broken pipe\r\n": true,
	} {
		err := masterError("known_hosts", dropped+ending)
		if !errors.Is(err, errDropped) || errors.As(err, new(jumpError)) != isAtJump {
			t.Errorf("got %#v for %q, want a dropped connection (at the jump host: %t)", err, ending, isAtJump)
		}
	}
}
