package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// failed is the host whose member is replaced.
const failed = 2

func hostName(n int) string    { return fmt.Sprintf("demo-etcd-%d", n) }
func hostAddress(n int) string { return fmt.Sprintf("10.240.0.%d", n) }

func clientURL(n int) string { return "http://" + hostAddress(n) + ":2379" }

func (c *cluster) measureReplace(ctx context.Context, s setup) ([]job, error) {
	return c.replaceByTurns(ctx, s, near, s.rounds(20), s.rounds(10))
}

func (c *cluster) measureReplaceFar(ctx context.Context, s setup) ([]job, error) {
	return c.replaceByTurns(ctx, s, far, s.rounds(3), s.rounds(3))
}

func (c *cluster) replaceByTurns(ctx context.Context, s setup, l line, rounds, scriptRounds int) ([]job, error) {
	if err := c.form(ctx); err != nil {
		return nil, err
	}
	// etcd refuses changes until its peers have been connected for so long.
	if err := rest(ctx, 5*time.Second); err != nil {
		return nil, err
	}
	return c.runAll(ctx, s, turns{
		Title: "replace a failed member", Line: l, Script: "replace.sh",
		Args:   s.args("run", "replace-member", "--yes", "--var", "failed="+hostName(failed)),
		Rounds: rounds, ScriptRounds: scriptRounds, Before: c.wreck,
		Watch: func(ctx context.Context, r *round) { c.watchSuccessor(ctx, r, failed) },
		After: func(ctx context.Context, r *round) (err error) {
			r.Waited, err = c.waited(failed, r.Seconds)
			return errors.Join(err, c.replaced(ctx))
		},
	})
}

// etcdWait is how long a new member may wait, in seconds. If the snapshot that it gets already has the name
// that it has just told the cluster, it never learns that it was heard, and tells it again after this time
// (publishV3 in etcdserver/server.go).
const etcdWait = 7

// waited returns for how many seconds the new member has waited. took is those of the round that is just over.
func (c *cluster) waited(host int, took float64) (float64, error) {
	out, err := c.output(host, fmt.Sprintf("journalctl -q -o cat -u etcd-member --since=-%dms", int(took*1000)), "")
	waits := 0.0
	for line := range strings.Lines(out) {
		if strings.Contains(line, "failed to publish local member") && (strings.Contains(line, "timed out") || strings.Contains(line, "deadline exceeded")) {
			waits += etcdWait
		}
	}
	return waits, err
}

// watchSuccessor measures the time from the removal of the failed member until its successor votes and serves.
// If ctx ends before it has seen that, the time ends then.
func (c *cluster) watchSuccessor(ctx context.Context, r *round, host int) {
	var removed time.Time
	for ; ctx.Err() == nil; rest(ctx, 20*time.Millisecond) {
		list, err := c.clients[1].MemberList(ctx, clientv3.WithSerializable())
		if err != nil || slices.ContainsFunc(list.Members, func(m *etcdserverpb.Member) bool { return m.ID == c.replacing }) {
			continue
		}
		if removed.IsZero() {
			removed = time.Now()
		}
		if len(list.Members) == 3 && !slices.ContainsFunc(list.Members, (*etcdserverpb.Member).GetIsLearner) && isHealthy(ctx, host) {
			break
		}
	}
	if !removed.IsZero() {
		r.NoSpare = roundSeconds(time.Since(removed))
	}
}

// isHealthy reports whether a member serves a linearizable read.
func isHealthy(ctx context.Context, n int) bool {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, clientURL(n)+"/health", nil) // the URL is valid
	answer, err := http.DefaultClient.Do(request)
	return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
}

// memberSettings is how the members of the lab are installed.
const memberSettings = `  token    = "demo-etcd-token"
  layout   = "etcd-member"
  unit     = "etcd-member.service"
  dropin   = "20-clct-etcd-member.conf"
  data_dir = "/var/lib/etcd"
  user     = "etcd"
  group    = "etcd"
`

// writeInventory writes an inventory of the lab for etcdplay. It states what the scripts have in
// their text: the settings of the cluster, and where members listen besides.
func writeInventory(s setup, file, settings, listen string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "inventory {\n  language = 1\n}\n\nconnection \"ssh\" {\n  user           = \"root\"\n  identity_files = [%q]\n  known_hosts    = %q\n  become         = \"none\"\n}\n\n",
		filepath.Join(s.Lab, "id"), filepath.Join(s.Lab, "known_hosts"))
	fmt.Fprintf(&b, "cluster \"demo\" {\n  members = [%q, %q, %q]\n%s}\n", hostName(1), hostName(2), hostName(3), settings)
	for n := 1; n <= s.countHosts(); n++ {
		fmt.Fprintf(&b, "\nhost %q {\n  address = %q\n", hostName(n), hostAddress(n))
		fmt.Fprintf(&b, `
  member {
    peer_urls          = ["http://%[1]s:2380"]
    client_urls        = ["http://%[1]s:2379"]
    listen_peer_urls   = ["http://%[1]s:2380"]
    listen_client_urls = ["http://%[1]s:2379"%[2]s]
  }
`, hostAddress(n), listen)
		b.WriteString("}\n")
	}
	return os.WriteFile(filepath.Join(s.Lab, file), []byte(b.String()), 0o600)
}

// args returns arguments of etcdplay with the inventory of the lab.
func (s setup) args(args ...string) []string {
	return append(args, "-i", filepath.Join(s.Lab, "inventory.hcl"))
}
