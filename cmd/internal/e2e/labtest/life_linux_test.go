package labtest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/e2e/drill"
)

// labHome is a lab as a drill.Home. Its members run in the unit etcd.
type labHome struct {
	labSite
	prefix   string // of the names of hosts
	isSecure bool
}

func (h labHome) Inventory() string { return filepath.Join(h.l.files, "inventory.hcl") }

func (h labHome) Hosts(ctx context.Context) ([]drill.Host, error) {
	all, err := h.labSite.Hosts(ctx)
	for i := range all {
		all[i].Name = fmt.Sprint(h.prefix, i+1)
		if h.isSecure {
			all[i].ClientURL = strings.Replace(all[i].ClientURL, "http:", "https:", 1)
		}
	}
	return all, err
}

const lifePassword = "Zq9-of-a-life"

func (h labHome) Login() (*tls.Config, string, error) {
	if !h.isSecure {
		return nil, lifePassword, nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	ca, err := os.ReadFile(filepath.Join(h.l.files, "ca.pem"))
	config.RootCAs.AppendCertsFromPEM(ca)
	return config, lifePassword, err
}

func (h labHome) Fingerprint() (lines []string, err error) {
	const list = `systemctl show -P InvocationID etcd; ls -d /var/lib/etcd /var/lib/etcd[./]* /srv/etcd* 2>/dev/null
find /etc -path '*etcd*' -not -path '*etcdplay/*' -type f -exec cksum {} +`
	for host := 1; host <= h.l.hosts; host++ {
		out, hostErr := h.l.tryShell(host, list)
		for line := range strings.Lines(out) {
			lines = append(lines, fmt.Sprint(host, ": ", line))
		}
		err = errors.Join(err, hostErr)
	}
	return lines, err
}

// labLife is a life whose first error or breach ends the test.
type labLife struct {
	*drill.Life
	t   *testing.T
	ctx context.Context
}

func newLabLife(t *testing.T, h labHome) labLife {
	ctx, cancel := context.WithTimeout(t.Context(), rig.Scale(25*time.Minute))
	t.Cleanup(cancel)
	l := labLife{drill.NewLife(h), t, ctx}
	t.Cleanup(func() { t.Log("\n" + l.Log()) })
	l.must(os.WriteFile(filepath.Join(h.l.files, "password"), []byte(lifePassword), 0o600))
	return l
}

func (l labLife) must(err error) {
	l.t.Helper()
	if breaches := l.Result().Breaches; err != nil || len(breaches) > 0 {
		l.t.Fatalf("error %v, breaches %v", err, breaches)
	}
}

func (l labLife) do(jobs ...drill.Job) {
	l.t.Helper()
	for _, j := range jobs {
		_, err := l.Do(l.ctx, j)
		l.must(err)
	}
}

func killed(j drill.Job, percent int) drill.Job {
	j.KillAt = percent
	return j
}

// TestLabLifeFromBareHosts has TLS, and a timer and a recorder on a fourth host. It ends with the loss of all members' machines.
func TestLabLifeFromBareHosts(t *testing.T) {
	s := newBareSite(t, 4, 3)
	s.inFiles(`sed -i 's,directory = "backups",\n directory = "/srv/backups"\n host = "n4"\n,' inventory.hcl`)
	s.inFiles(`sed -i '/ca_key_file/a client_cert_auth = false' inventory.hcl`) // the life's clients have only a password
	l := newLabLife(t, labHome{labSite{l: s.lab}, "n", true})
	_, err := l.Type(l.ctx, drill.Run("bootstrap"))
	l.must(err)
	l.must(l.Begin(l.ctx))
	l.Recorded = true
	l.do(
		drill.Job{Args: []string{"schedule", "backup", "--on", "n4", "--continuous"}},
		drill.Run("enable-auth", "password_file="+filepath.Join(s.files, "password")),
		killed(drill.Run("upgrade", "to="+s.releases["3.7"], "source="+filepath.Join(s.files, "releases/{version}/etcd")), 50),
		drill.Run("restore-v3", "at=latest"),
		drill.Run("renew-certificates"),
	)
	l.must(l.AwaitRecording(l.ctx))
	s.strip(1, 2, 3)
	s.state = t.TempDir()
	l.must(l.Rebuild(l.ctx))
}

// TestLabLifeFromPackage begins with the single member of Debian's package, and ends with a lost quorum.
func TestLabLifeFromPackage(t *testing.T) {
	p := newPackagedLab(t)
	p.restartWith(1, packagedClients)
	p.greet(1, "hello")
	p.typeLine(0, "etcdplay init ssh://core@"+address(1)+" >inventory.hcl")
	p.typeLine(0, `echo 'backup "here" { directory = "backups" }' >>inventory.hcl`)
	p.typeLine(0, `printf 'host "demo-etcd-%s" { address = "10.240.0.%s" }\n' 2 2 3 3 >>inventory.hcl`)
	home := labHome{l: p.lab, prefix: "demo-etcd-"}
	p.env = append(p.env, "ETCDPLAY_INVENTORY="+home.Inventory())
	l := newLabLife(t, home)
	l.must(l.Begin(l.ctx))
	l.do(drill.Run("restore-v3", "snapshot=latest"))
	l.do(
		drill.Run("undo-restore", "run="+l.LastRun),
		killed(drill.Run("scale", "new=demo-etcd-2,demo-etcd-3"), 60), // by clear-package and change-address
		drill.Run("configure", "set=auto-compaction-retention=1h"),
		drill.Run("backup"),
		drill.Run("replace-member", "failed=demo-etcd-1"),
	)
	for host := 2; host <= 3; host++ {
		p.shell(host, "systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /var/lib/etcd/default/member/wal")
	}
	l.Kills = 1
	l.must(l.Survive(l.ctx, []drill.Fault{{Kind: "log-missing", Hosts: []string{hostName(2), hostName(3)}}}))
}
