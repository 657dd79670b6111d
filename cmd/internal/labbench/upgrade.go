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
	"slices"
	"strings"
	"time"
)

// upgrades is what was measured of taking a cluster of three to the next minor release.
type upgrades struct {
	From, To string
	Ways     []contender
	Copy     contender // of nothing but the program
}

// from is the minor release that the cluster is taken away from.
const from = "3.5"

// measureUpgrade takes the three members to the next minor release again and again, by turns.
// Each begins with a new cluster of the old release.
func (c *cluster) measureUpgrade(ctx context.Context, s setup) (all upgrades, err error) {
	old := filepath.Join(filepath.Dir(s.Etcd), from, "etcd")
	for program, version := range map[string]*string{old: &all.From, filepath.Join(s.Etcd, "etcd"): &all.To} {
		out, err := exec.CommandContext(ctx, program, "--version").Output()
		found := regexp.MustCompile(`etcd Version: (\S+)`).FindSubmatch(out)
		if err != nil || found == nil {
			return all, fmt.Errorf("%s --version: %w\n%s", program, err, out)
		}
		*version = string(found[1])
	}
	if all.Ways, err = waysToUpgrade(s, all.To); err != nil {
		return all, err
	}
	content, err := os.ReadFile(old)
	if err != nil {
		return all, err
	}
	if err := c.onAll("systemctl disable -q --now etcd-member; rm -f /etc/systemd/system/etcd.service; cat >/usr/local/lib/etcd-old && chmod 0755 /usr/local/lib/etcd-old", string(content)); err != nil {
		return all, err
	}
	copies := []contender{copyProgram(s)}
	t := turns{
		Rounds: s.rounds(2), Log: filepath.Join(s.Lab, "log"),
		Before: func(context.Context) error { return c.onAll("rm -f /var/tmp/etcd-copy; sync", "") },
		After:  func(context.Context) error { return nil },
	}
	err = t.run(ctx, copies)
	all.Copy = copies[0]
	if err != nil {
		return all, err
	}
	t.Before = func(ctx context.Context) error { return errors.Join(c.formOld(ctx), c.isSame(ctx), s.fresh()) }
	t.After = func(ctx context.Context) error { return c.allRun(ctx, all.To) }
	return all, t.run(ctx, all.Ways)
}

// formOld makes a new cluster of the old release, whose unit starts the program itself.
func (c *cluster) formOld(ctx context.Context) error {
	// A new member must not meet those of the cluster before, which has the same ID.
	if err := c.onAll("systemctl stop etcd; rm -rf /var/lib/etcd /usr/local/bin/etcd* /etc/systemd/system/etcd.service.d"+forget, ""); err != nil {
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
	if _, err := c.clients[1].Put(ctx, "greeting", "hello"); err != nil {
		return err
	}
	return rest(ctx, time.Second)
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

// waysToUpgrade are those that are compared. The new program lies on the operator's machine.
func waysToUpgrade(s setup, version string) ([]contender, error) {
	key, known := filepath.Join(s.Lab, "id"), filepath.Join(s.Lab, "known_hosts")
	var endpoints []string
	ini := ""
	for n := 1; n <= 3; n++ {
		endpoints = append(endpoints, "http://"+hostAddress(n)+":2379")
		ini += hostAddress(n) + "\n"
	}
	ini += fmt.Sprintf("\n[all:vars]\nansible_user=root\nansible_ssh_private_key_file=%s\nansible_ssh_common_args='-o UserKnownHostsFile=%s'\n", key, known)
	if err := os.WriteFile(filepath.Join(s.Lab, "upgrade.ini"), []byte(ini), 0o600); err != nil {
		return nil, err
	}
	if err := writeInventory(s, "upgrade.hcl", oldSettings, ""); err != nil {
		return nil, err
	}
	program, snapshot := filepath.Join(s.Etcd, "etcd"), filepath.Join(s.Lab, "upgrade.db")
	return s.chosen([]contender{
		s.etcdplay("etcdplay", "etcdplay run upgrade", "upgrade.hcl", "run", "upgrade", "--yes", "--var", "to="+version, "--var", "source="+program),
		s.byHand("bash by hand, one ssh connection for each host, etcdctl", "upgrade.sh", "etcd.service", program, version, snapshot, key, known, hostAddress(1), hostAddress(2), hostAddress(3)),
		s.ansible("upgrade.yml", "upgrade.ini", "-e", "endpoints="+strings.Join(endpoints, ","), "-e", "source="+program, "-e", "version="+version, "-e", "snapshot="+snapshot),
	}), nil
}

// oldSettings is how formOld installs etcd.
const oldSettings = `  token    = "etcd-cluster"
  layout   = "other"
  unit     = "etcd.service"
  data_dir = "/var/lib/etcd"
  user     = "root"
  group    = "root"
`

// copyProgram copies the new program to one host after the other, and does nothing with it.
func copyProgram(s setup) contender {
	script := "set -e\n"
	for n := 1; n <= 3; n++ {
		script += fmt.Sprintf("scp -q -i '%[1]s/id' -o UserKnownHostsFile='%[1]s/known_hosts' '%[2]s/etcd' root@%[3]s:/var/tmp/etcd-copy\n", s.Lab, s.Etcd, hostAddress(n))
	}
	return contender{Name: "copy", Title: "scp of the program alone, to one host after the other", Argv: []string{"bash", "-c", script}}
}

func (d *document) upgrade(b *strings.Builder) {
	u := d.Lab.Upgrades
	fmt.Fprintf(b, `The three hosts of the lab, from etcd %s to %s, with the new program on the operator's
machine. Each begins with a new cluster of the old release. All save a snapshot, copy the
program, restart one member at a time and the leader last, and wait for health each time.
etcdplay also tries the snapshot with a genuine etcd, checks what is known to go wrong in this
step, and waits until the cluster has moved to the new release.

`, u.From, u.To)
	times(b, "%.1f s", append(slices.Clone(u.Ways), u.Copy))
}
