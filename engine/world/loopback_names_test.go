package world

import (
	"net"
	"testing"
)

func TestLoopbackNames(t *testing.T) {
	type answers struct{ localhost, loopback, ownName, defaultURL bool }
	for want, hosts := range map[answers][]string{
		{localhost: true, loopback: true, ownName: true, defaultURL: true}: {"localhost", "LocalHost", "127.0.0.1", "::1"},
		{loopback: true, ownName: true}:                                    {"127.0.1.1", "127.16.3.2", "::ffff:127.0.0.1"},
		{ownName: true, defaultURL: true}:                                  {"0.0.0.0", "::", "::0"},
		{}:                                                                 {"", "10.0.0.1", "fd00::1", "localhost.example.com", "127.0.0.1.example.com"},
	} {
		for _, host := range hosts {
			urls := []string{"http://" + net.JoinHostPort(host, "2380")}
			got := answers{IsLocalhost(host), IsLoopback(host), IsOwnName(host), AreDefaultURLs(urls)}
			if got != want {
				t.Errorf("%q: got %+v, want %+v", host, got, want)
			}
		}
	}
}
