package ssh_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A container or a NAS may have systemd's binaries and another init. Its files and commands are still within reach.
func TestHostWithoutRunningSystemd(t *testing.T) {
	t.Parallel()
	findProgram(t, "systemd-stdio-bridge")
	s := startServer(t)
	if exists("/run/systemd/system") || exists("/run/dbus/system_bus_socket") {
		if s.user != "root" {
			skipNotRoot(t)
		}
		for _, dir := range []string{"/run/systemd", "/run/dbus"} {
			if exists(dir) {
				mountOver(t, s, t.TempDir(), dir)
			}
		}
	}
	_, err := open(t, s.config()).Unit(t.Context(), "etcd.service")
	if !errors.Is(err, conn.ErrUnsupported) || errors.Is(err, conn.ErrUnreachable) {
		t.Errorf("got %v, want that units are not supported", err)
	}
}

// Without the bridge, etcd may still run. So the error must not say that the host has no units.
func TestHostWithoutBridge(t *testing.T) {
	t.Parallel()
	bridge := findProgram(t, "systemd-stdio-bridge")
	s := startServer(t)
	if s.user != "root" {
		skipNotRoot(t)
	}
	mountOver(t, s, os.DevNull, bridge)
	_, err := open(t, s.config()).Unit(t.Context(), "etcd.service")
	if err == nil || errors.Is(err, conn.ErrUnsupported) || !strings.Contains(err.Error(), "has no systemd-stdio-bridge") {
		t.Errorf("got %v, want an error that names the missing binary", err)
	}
}
