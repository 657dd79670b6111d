package etcdunit_test

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

const generatedUnit = "/run/systemd/generator.late/etcd.service"

type generatedHost struct{ host }

func (generatedHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{LoadState: "loaded", FragmentPath: generatedUnit}, nil
}

// TestGeneratedUnitGetsNoDropin is for generators other than Quadlet, which the lab tests with the genuine one.
func TestGeneratedUnitGetsNoDropin(t *testing.T) {
	const head = "[Unit]\nSourcePath=/etc/store.spec\n[Service]\n"
	for name, service := range map[string]string{
		"flag":     "ExecStart=/usr/bin/etcd --name a\n",
		"variable": "Environment=ETCD_NAME=a\nExecStart=/usr/bin/etcd\n",
	} {
		h := generatedHost{host{files: files{generatedUnit: head + service, "/etc/store.spec": ""}}}
		c, err := etcdunit.ReadConfiguration(t.Context(), h, "etcd.service", "20-member.conf")
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Set(t.Context(), "name", "b"); err == nil || !strings.Contains(err.Error(), "generated from /etc/store.spec") {
			t.Errorf("%s: got %v, want a refusal that names the source", name, err)
		}
	}
}
