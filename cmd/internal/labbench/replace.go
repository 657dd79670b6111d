package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// failed is the host whose member is replaced.
const failed = 2

func hostName(n int) string    { return fmt.Sprintf("demo-etcd-%d", n) }
func hostAddress(n int) string { return fmt.Sprintf("10.240.0.%d", n) }

// measureReplacement has all replace the member by turns.
func (c *cluster) measureReplacement(ctx context.Context, s setup) ([]contender, error) {
	all, err := contenders(s)
	if err != nil {
		return nil, err
	}
	all = s.chosen(all)
	return all, turns{
		Rounds: s.rounds(8), Log: filepath.Join(s.Lab, "log"),
		Before: func(ctx context.Context) error {
			return errors.Join(c.wreck(ctx), c.isSame(ctx), s.fresh())
		},
		After: c.replaced,
		Apart: c.waited,
	}.run(ctx, all)
}

// waited reports whether etcd's new member waited the seven seconds of youngLog. took is
// the seconds of the round that is just over.
func (c *cluster) waited(took float64) (string, error) {
	out, err := c.output(failed, fmt.Sprintf(`journalctl -q -o cat -u etcd-member --since=-%ds | grep -c "failed to publish local member" || true`, int(took)+1), "")
	if err != nil || strings.TrimSpace(out) == "0" {
		return "", err
	}
	return "etcd waited", nil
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

// writeInventory writes an inventory of the lab for etcdplay. If it states the settings of
// the cluster, and where members listen besides, nothing about etcd has to be read from the
// hosts.
func writeInventory(s setup, file, settings, listen string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "inventory {\n  language = 1\n}\n\nconnection \"ssh\" {\n  user           = \"root\"\n  identity_files = [%q]\n  known_hosts    = %q\n  become         = \"none\"\n}\n\n",
		filepath.Join(s.Lab, "id"), filepath.Join(s.Lab, "known_hosts"))
	fmt.Fprintf(&b, "cluster \"demo\" {\n  members = [%q, %q, %q]\n%s}\n", hostName(1), hostName(2), hostName(3), settings)
	for n := 1; n <= 3; n++ {
		fmt.Fprintf(&b, "\nhost %q {\n  address = %q\n", hostName(n), hostAddress(n))
		if settings != "" {
			fmt.Fprintf(&b, `
  member {
    peer_urls          = ["http://%[1]s:2380"]
    client_urls        = ["http://%[1]s:2379"]
    listen_peer_urls   = ["http://%[1]s:2380"]
    listen_client_urls = ["http://%[1]s:2379"%[2]s]
  }
`, hostAddress(n), listen)
		}
		b.WriteString("}\n")
	}
	return os.WriteFile(filepath.Join(s.Lab, file), []byte(b.String()), 0o600)
}

// etcdplay is a run of a playbook with one of the inventories.
func (s setup) etcdplay(name, title, inventory string, args ...string) contender {
	return contender{
		Name: name, Title: title, Env: []string{"XDG_STATE_HOME=" + s.state()},
		Argv: slices.Concat([]string{s.Etcdplay}, args, []string{"-i", filepath.Join(s.Lab, inventory)}),
	}
}

// byHand is one of the scripts beside this file, which find etcdctl in their PATH.
func (s setup) byHand(title, script string, args ...string) contender {
	return contender{
		Name: "bash", Title: fmt.Sprintf("%s ([%[2]s](../%s/%[2]s))", title, script, here),
		Env: []string{"PATH=" + s.Etcd + ":" + os.Getenv("PATH")}, Argv: append([]string{filepath.Join(here, script)}, args...),
	}
}

// ansible is one of the playbooks beside this file. It finds etcdctl in its PATH.
func (s setup) ansible(book, inventory string, args ...string) contender {
	return contender{
		Name: "ansible", Title: fmt.Sprintf("Ansible, pipelining, warm connections ([%[1]s](../%s/%[1]s))", book, here),
		Env: []string{
			"PATH=" + s.Etcd + ":" + os.Getenv("PATH"), "ANSIBLE_CONFIG=" + filepath.Join(here, "ansible.cfg"), "ANSIBLE_SSH_CONTROL_PATH_DIR=" + filepath.Join(s.Lab, "cp"),
			"ANSIBLE_LOCAL_TEMP=" + filepath.Join(s.Lab, "ansible"),
		},
		Argv: append([]string{"ansible-playbook", "-i", filepath.Join(s.Lab, inventory), filepath.Join(here, book)}, args...),
	}
}

// contenders are the ways to replace a member that are compared.
func contenders(s setup) ([]contender, error) {
	key, known, name, addr := filepath.Join(s.Lab, "id"), filepath.Join(s.Lab, "known_hosts"), hostName(failed), hostAddress(failed)
	ini := fmt.Sprintf("[failed]\n%s ansible_host=%s ansible_user=root ansible_ssh_private_key_file=%s ansible_ssh_common_args='-o UserKnownHostsFile=%s'\n",
		name, addr, key, known)
	if err := os.WriteFile(filepath.Join(s.Lab, "hosts.ini"), []byte(ini), 0o600); err != nil {
		return nil, err
	}
	by := []string{name, addr, key, known, hostAddress(1), hostAddress(3)}
	same := []string{"run", filepath.Join(here, "replace.hcl"), "--yes", "--var", "failed=" + name}
	shipped := []string{"run", "replace-member", "--yes", "--var", "failed=" + name}
	return []contender{
		s.etcdplay("etcdplay", "etcdplay, the same work ([replace.hcl](../"+here+"/replace.hcl))", "inventory.hcl", same...),
		s.etcdplay("reading", "· with only names and addresses in the inventory", "addresses.hcl", same...),
		s.byHand("bash by hand, one ssh connection, etcdctl", "replace.sh", by...),
		s.ansible("replace.yml", "hosts.ini", "-e", "survivors=http://"+hostAddress(1)+":2379,http://"+hostAddress(3)+":2379"),
		{Name: "bare", Title: "the limit: bare Go, no checks ([bare](../" + here + "/bare/main.go))", Argv: append([]string{s.Bare}, by...)},
		{Name: "leased", Title: "· with a login to the other two hosts, as a lease needs it", Argv: append([]string{s.Bare, "-lease"}, by...)},
		s.etcdplay("shipped", "etcdplay, the shipped replace-member: learner, promotion, proofs", "inventory.hcl", shipped...),
	}, nil
}

func (d *document) replacement(b *strings.Builder) {
	b.WriteString(`Three hosts of the lab, each with a systemd, an sshd and a network of its own,
run one cluster. Member 2 is killed and its data spoilt. Then the clock runs:
stop the unit, remove the member, move its data aside, make the directory, add
the new member (a voter at once), write its drop-in from etcd's answer,
daemon-reload, start, and wait until all three serve a linearizable read.
Ansible's connections stay open between its rounds. Etcdplay's inventory states what the others have in
their text: unit, data directory, URLs.

The log of the cluster is kept below 100 entries. With more, a new member of etcd 3.6
sometimes waits seven seconds, however it is added.

`)
	all := d.Lab.Replace
	limit := math.NaN()
	if i := slices.IndexFunc(all, func(c contender) bool { return c.Name == "bare" }); i >= 0 {
		limit = all[i].median()
	}
	b.WriteString("| | median | fastest | slowest | beside the limit | processor time here | rounds |\n|---|--:|--:|--:|--:|--:|--:|\n")
	for _, c := range all {
		fmt.Fprintf(b, "| %s | %.2f s | %.2f s | %.2f s | %.2f × | %.2f s | %d |\n",
			c.Title, c.median(), c.fastest(), c.slowest(), c.median()/limit, median(c.CPU), len(c.Seconds))
	}
	exceptions(b, all)
	b.WriteString(`The limit plans nothing, records nothing and looks at nothing twice. etcdplay
makes a plan of all of it first, surveys the whole cluster before each change,
takes the host over from whoever worked on it before, writes two records to disk
for each task, and reads back what it has done. The hosts of the lab share the
processors with it.

`)
}
