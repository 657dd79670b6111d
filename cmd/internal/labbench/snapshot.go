package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// snapshots is what is measured of saving and restoring.
type snapshots struct {
	Bytes         int64 // of the snapshot
	Save, Restore []contender
}

// fill writes so many MiB, and returns the digest of each key's value.
func (c *cluster) fill(ctx context.Context, mib int) (map[string][sha256.Size]byte, error) {
	keys := map[string][sha256.Size]byte{}
	value := make([]byte, 128<<10)
	for i := range mib << 20 / len(value) {
		_, _ = rand.Read(value) // it never fails
		key := fmt.Sprintf("fill/%06d", i)
		if _, err := c.clients[1].Put(ctx, key, string(value)); err != nil {
			return nil, err
		}
		keys[key] = sha256.Sum256(value)
	}
	return keys, nil
}

// filled forms a cluster with so much data, unless there is one already.
func (c *cluster) filled(ctx context.Context, s setup) (err error) {
	if c.keys != nil {
		return nil
	}
	if err := c.form(ctx); err != nil {
		return err
	}
	c.keys, err = c.fill(ctx, s.Snapshot)
	return err
}

// measureSnapshot has a snapshot of the cluster saved to this machine and
// restored on a host, by turns.
func (c *cluster) measureSnapshot(ctx context.Context, s setup) (all snapshots, err error) {
	const there, etcd = "/var/tmp/snapshot.db", "ETCDCTL_API=3 /opt/etcd/"
	here := filepath.Join(s.Lab, "snapshots")
	if err := os.MkdirAll(here, 0o700); err != nil {
		return all, err
	}
	if err := c.filled(ctx, s); err != nil {
		return all, err
	}
	options := []string{"-F", "none", "-i", filepath.Join(s.Lab, "id"), "-o", "UserKnownHostsFile=" + filepath.Join(s.Lab, "known_hosts")}
	to := "root@" + hostAddress(1)
	word := func(argv ...string) string { return "'" + strings.Join(argv, "' '") + "'" }
	ssh := word(append([]string{"ssh"}, append(options, to, "--")...)...)
	scp := word(append([]string{"scp", "-q"}, options...)...)
	run := func(title, book string, vars ...string) contender {
		args := []string{"run", filepath.Join("cmd/internal/labbench", book), "--yes"}
		for _, v := range vars {
			args = append(args, "--var", v)
		}
		return s.etcdplay("etcdplay", title, "inventory.hcl", args...)
	}
	saved, restored := filepath.Join(here, "snapshot.db"), "/var/tmp/restored"
	all.Save = s.chosen([]contender{
		{
			Name: "scp", Title: "etcdctl snapshot save on the host, then scp, synced",
			Argv: []string{"sh", "-ec", ssh + " '" + etcd + "etcdctl --endpoints=http://127.0.0.1:4001 snapshot save " + there + "'; " + scp + " " + to + ":" + there + " " + saved + "; sync " + saved},
		},
		run("etcdplay, streamed through the connection, every page looked at", "save.hcl", "path="+saved),
	})
	all.Restore = s.chosen([]contender{
		{
			Name: "etcdutl", Title: "etcdutl snapshot restore over ssh, synced",
			Argv: []string{"sh", "-ec", ssh + " '" + etcd + "etcdutl snapshot restore " + there + " --data-dir " + restored + " && sync -f " + restored + "'"},
		},
		run("etcdplay", "restore.hcl", "snapshot="+there, "data_dir="+restored),
	})
	t := turns{
		Rounds: s.rounds(2), Log: filepath.Join(s.Lab, "log"),
		Before: func(context.Context) error {
			for _, old := range []string{saved, saved + ".json"} {
				if err := os.RemoveAll(old); err != nil {
					return err
				}
			}
			return errors.Join(c.on(1, "rm -rf /run/etcdplay /var/lib/etcdplay "+restored+"; sync", ""), s.fresh())
		},
		After: func(context.Context) error {
			i, err := os.Stat(saved)
			if err == nil {
				all.Bytes = i.Size()
			}
			return err
		},
	}
	if err := t.run(ctx, all.Save); err != nil {
		return all, fmt.Errorf("save: %w", err)
	}
	// What is restored is the same for all, and was saved on the host by etcdctl.
	if err := c.on(1, etcd+"etcdctl --endpoints=http://127.0.0.1:4001 snapshot save "+there, ""); err != nil {
		return all, err
	}
	t.After = func(context.Context) error { return c.on(1, "test -s "+restored+"/member/snap/db", "") }
	if err := t.run(ctx, all.Restore); err != nil {
		return all, fmt.Errorf("restore: %w", err)
	}
	return all, c.on(1, "rm -rf "+restored+" "+there, "")
}

func (d *document) snapshots(b *strings.Builder) {
	all := d.Lab.Snapshots
	fmt.Fprintf(b, `A snapshot of %.2f GiB, of the first member of the lab's cluster: saved to this
machine, and restored on the host.

`, float64(all.Bytes)/(1<<30))
	times(b, "%.1f s", slices.Concat(all.Save, all.Restore))
}
