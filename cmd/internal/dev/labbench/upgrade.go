package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

// from is the minor release that the cluster is taken away from.
const from = "3.5"

// measureUpgrade takes the three members to the next minor release again and again, by turns.
// Each begins with a new cluster of the old release.
func (c *cluster) measureUpgrade(ctx context.Context, s setup) ([]job, error) {
	program := filepath.Join(s.Etcd, "etcd")
	out, err := exec.CommandContext(ctx, program, "--version").Output()
	found := regexp.MustCompile(`etcd Version: (\S+)`).FindSubmatch(out)
	if err != nil || found == nil {
		return nil, fmt.Errorf("%s --version: %w\n%s", program, err, out)
	}
	version := string(found[1])
	old, err := os.ReadFile(filepath.Join(filepath.Dir(s.Etcd), from, "etcd"))
	if err != nil {
		return nil, err
	}
	err = c.onAll("systemctl disable -q --now etcd-member; rm -f /etc/systemd/system/etcd.service; cat >/usr/local/lib/etcd-old && chmod 0755 /usr/local/lib/etcd-old", string(old))
	if err := errors.Join(err, writeInventory(s, "upgrade.hcl", oldSettings, "")); err != nil {
		return nil, err
	}
	t := turns{
		Title: "upgrade from " + from + " to " + version, Script: "upgrade.sh",
		Args: []string{"run", "upgrade", "--yes", "--var", "to=" + version, "--var", "source=" + program, "-i", filepath.Join(s.Lab, "upgrade.hcl")}, ScriptArgs: []string{program, version},
		Before: c.formOld, After: func(ctx context.Context, _ *round) error { return c.allRun(ctx, version) },
	}
	return c.runAll(ctx, s, t.over(near, s.rounds(1)), t.over(slow, s.rounds(1)))
}

// formOld makes a new cluster of the old release, whose unit starts the program itself.
func (c *cluster) formOld(ctx context.Context) error {
	// A new member must not meet those of the cluster before, which has the same ID.
	if err := c.onAll("systemctl kill -s KILL etcd; systemctl stop etcd; rm -rf /var/lib/etcd /usr/local/bin/etcd* /etc/systemd/system/etcd.service.d"+forget, ""); err != nil {
		return err
	}
	for n := 1; n <= 3; n++ {
		addr := hostAddress(n)
		unit := fmt.Sprintf(`[Unit]
Description=etcd
After=network.target

[Service]
Type=notify
Restart=on-failure
LimitNOFILE=65536
ExecStart=/usr/local/bin/etcd --name=%s --data-dir=/var/lib/etcd --listen-peer-urls=http://%[2]s:2380 --listen-client-urls=http://%[2]s:2379 \
  --initial-advertise-peer-urls=http://%[2]s:2380 --advertise-client-urls=http://%[2]s:2379 --initial-cluster=%[3]s --initial-cluster-state=new

[Install]
WantedBy=multi-user.target
`, hostName(n), addr, c.initial)
		err := c.on(n, `
			install -d -m 0700 /var/lib/etcd
			cp /usr/local/lib/etcd-old /usr/local/bin/etcd
			cat >/etc/systemd/system/etcd.service
			systemctl daemon-reload
			systemctl enable -q etcd
			systemctl start --no-block etcd
			sync`, unit)
		if err != nil {
			return err
		}
	}
	if err := c.allServeAgain(ctx); err != nil {
		return err
	}
	return c.writeHistory(ctx)
}

// allRun is nil if all members serve with this version, and the cluster has left the old one.
func (c *cluster) allRun(ctx context.Context, version string) error {
	for n := 1; n <= 3; n++ {
		if err := c.serves(ctx, n); err != nil {
			return err
		}
		answer, err := http.Get("http://" + hostAddress(n) + ":2379/version")
		if err != nil {
			return err
		}
		var says struct{ EtcdServer, EtcdCluster string }
		err = json.NewDecoder(answer.Body).Decode(&says)
		answer.Body.Close()
		if err != nil || says.EtcdServer != version {
			return fmt.Errorf("host %d runs etcd %s, want %s: %w", n, says.EtcdServer, version, err)
		}
	}
	return nil
}

// oldSettings is how formOld installs etcd.
const oldSettings = `  token    = "etcd-cluster"
  layout   = "other"
  unit     = "etcd.service"
  data_dir = "/var/lib/etcd"
  user     = "root"
  group    = "root"
`
