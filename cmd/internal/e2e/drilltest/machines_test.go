package drilltest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/cmd/internal/e2e/drill"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// machines are the three hosts of a cluster that gets generated faults. Kill and Start are for etcd; in a sandbox,
// they are for the host too.
type machines interface {
	drill.Site
	describe() layout
	// shell runs a script as root in the root folder of a host, and returns what it prints.
	shell(ctx context.Context, host int, script string) (string, error)
	reboot(ctx context.Context, host int) error
	remove() error
}

var everyHost = []int{1, 2, 3}

// onEach calls do for the hosts at the same time.
func onEach(hosts []int, do func(host int) error) error {
	results := make(chan error)
	for _, host := range hosts {
		go func() { results <- do(host) }()
	}
	var errs []error
	for range hosts {
		errs = append(errs, <-results)
	}
	return errors.Join(errs...)
}

func readOutput(cmd *exec.Cmd) (string, error) {
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &errs)
	}
	return string(out), err
}

const (
	wrapper     = "/usr/lib/coreos/etcd-wrapper"
	environment = "/etc/default/etcd"
)

func (s *site) describe() layout {
	if s.dataDir == "/var/lib/etcd" {
		return layout{"etcd-member.service", s.dataDir, []string{wrapper}, []string{"/usr/lib/systemd/system/etcd-member.service", programtest.DropIn}}
	}
	return layout{"etcd.service", s.dataDir, []string{"/usr/bin/etcd"}, []string{"/usr/lib/systemd/system/etcd.service", environment}}
}

func (s *site) shell(ctx context.Context, host int, script string) (string, error) {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir = s.path("hosts", hostName(host))
	return readOutput(cmd)
}

func (s *site) reboot(context.Context, int) error { return nil } // Start was one

// Each host of a lab has a disk for etcd, which outlasts a reboot. fstab binds it to the mount point.
const (
	labScript   = "../../../../testdata/lab/lab.sh"
	labDisk     = "/mnt/disk"
	labDiskSize = "4G"
	labMount    = "/var/lib/etcd"
)

// lab is hosts with systemd and sshd, in a network that leads nowhere else.
type lab struct {
	site   // for the folder of the program's own files, and for Login
	at     layout
	root   string // the folder of the lab
	scheme string
}

func (l *lab) describe() layout { return l.at }

func (l *lab) run(ctx context.Context, verb string, args ...string) (string, error) {
	return readOutput(exec.CommandContext(ctx, labScript, slices.Concat([]string{verb, l.root}, args)...))
}

func (l *lab) shell(ctx context.Context, host int, script string) (string, error) {
	return l.run(ctx, "on", strconv.Itoa(host), "cd /; set -e; "+script)
}

func (l *lab) systemctl(ctx context.Context, name, script string) error {
	_, err := l.run(ctx, "on", name[len(name)-1:], "unit="+l.at.unit+"; "+script)
	return err
}

// Kill and Start succeed also if the fault has taken the unit away.
func (l *lab) Kill(ctx context.Context, host string) error {
	return l.systemctl(ctx, host, "systemctl kill -s KILL $unit; systemctl stop $unit; :")
}

func (l *lab) Stop(ctx context.Context, host string) error { return l.Kill(ctx, host) }

func (l *lab) Start(ctx context.Context, host string) error {
	return l.systemctl(ctx, host, "systemctl daemon-reload; systemctl reset-failed; systemctl start --no-block $unit; :")
}

func (l *lab) reboot(ctx context.Context, host int) error {
	_, err := l.run(ctx, "kill", strconv.Itoa(host))
	if err == nil {
		_, err = l.run(ctx, "boot", strconv.Itoa(host))
	}
	return err
}

func labAddress(host int) string { return fmt.Sprint("10.240.0.", host) }

func (l *lab) Hosts(context.Context) (all []drill.Host, err error) {
	for _, host := range everyHost {
		at := labAddress(host) + ":2379"
		dial := grpc.WithContextDialer(func(ctx context.Context, _ string) (c net.Conn, err error) {
			err = drill.InLab(l.root, func() (err error) {
				c, err = new(net.Dialer).DialContext(ctx, "tcp", at)
				return err
			})
			return c, err
		})
		all = append(all, drill.Host{Name: hostName(host), ClientURL: l.scheme + "://" + at, Dial: []grpc.DialOption{dial}})
	}
	return all, nil
}

func (l *lab) Etcdplay(ctx context.Context, args ...string) *exec.Cmd {
	cmd := l.command(ctx, labScript, slices.Concat([]string{"exec", l.root, l.program}, args)...)
	cmd.Dir, cmd.Env = "", append(cmd.Env, "HOME="+l.dir, "SSH_AUTH_SOCK=")
	return cmd
}

func (l *lab) remove() error {
	_, err := l.run(context.Background(), "down")
	return errors.Join(err, os.RemoveAll(l.dir))
}

// pkiScript makes an authority, and certificates for the client and the members.
const pkiScript = `mkdir pki; cd pki
issue() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 300 -subj /CN=$name -keyout $name-key.pem -out $name.pem "$@"; }
leaf() { issue "$@" -CA ca.pem -CAkey ca-key.pem -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth; }
issue ca; leaf client
for n in 1 2 3; do
	for side in server peer; do leaf $side -addext subjectAltName=IP:10.240.0.$n,DNS:peer-$n; done
	mkdir $n; cp ca.pem server* peer* $n
done`

const labUnit = `[Service]
Type=notify
User=etcd
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/etcd
ExecStart=/usr/local/bin/etcd
Restart=on-failure
RestartSec=2
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`

// up boots the lab, and makes a cluster whose peers know each other by name.
func (l *lab) up(ctx context.Context, c cluster) (err error) {
	if l.root, err = os.MkdirTemp(os.Getenv("ETCDPLAY_LAB"), "t"); err != nil {
		return err
	}
	if err := errors.Join(os.Symlink(l.root, filepath.Join(l.dir, "lab-that-is-up")), os.MkdirAll(l.path(), 0o700)); err != nil { // for make test, if this one is killed
		return err
	}
	l.scheme, l.at = "http", layout{"etcd-member.service", labMount, []string{wrapper}, []string{"/etc/systemd/system/etcd-member.service", programtest.DropIn}}
	if c.debian {
		l.at = layout{"etcd.service", labMount + "/default", []string{"/usr/local/bin/etcd"}, []string{"/etc/systemd/system/etcd.service", environment}}
	}
	inventory := fmt.Sprintf("inventory {\n  language = 1\n}\nconnection \"ssh\" {\n  user = \"root\"\n  identity_files = [%q]\n  known_hosts = %q\n}\nbackup \"here\" {\n  directory = %q\n}\n",
		l.root+"/id", l.root+"/known_hosts", l.dir+"/backups")
	for _, host := range everyHost {
		inventory += fmt.Sprintf("host %q {\n  address = %q\n}\n", hostName(host), labAddress(host))
	}
	inventory += "cluster \"demo\" {\n  members = [\"demo-etcd-1\", \"demo-etcd-2\", \"demo-etcd-3\"]\n"
	if c.tls {
		l.scheme = "https"
		inventory += "  tls {\n    ca_file = \"pki/ca.pem\"\n    cert_file = \"pki/client.pem\"\n    key_file = \"pki/client-key.pem\"\n  }\n"
		if _, err := readOutput(exec.CommandContext(ctx, "sh", "-ec", "cd "+shellword.Quote(l.path())+"; "+pkiScript)); err != nil {
			return err
		}
	}
	if err := os.WriteFile(l.path("inventory.hcl"), []byte(inventory+"}\n"), 0o600); err != nil {
		return err
	}
	if _, err := l.run(ctx, "up", filepath.Join(os.Getenv("ETCDPLAY_LAB"), "rootfs"), filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), c.release), "3"); err != nil {
		return err
	}
	return onEach(everyHost, func(host int) error { return l.install(ctx, c, host) })
}

// install gives a host its disk and its member, which the next boot starts.
func (l *lab) install(ctx context.Context, c cluster, host int) error {
	peer := func(host int) string { return fmt.Sprintf("%s://peer-%d:2380", l.scheme, host) }
	script, initial := []string{"mkdir -p " + labDisk + " /etc/etcd " + filepath.Dir(l.at.configs[1])}, []string{}
	for _, other := range everyHost {
		initial = append(initial, hostName(other)+"="+peer(other))
		script = append(script, fmt.Sprintf("echo %s peer-%d >>/etc/hosts", labAddress(other), other))
	}
	client := l.scheme + "://" + labAddress(host) + ":2379"
	flags := []string{
		"name=" + hostName(host), "listen-peer-urls=" + l.scheme + "://" + labAddress(host) + ":2380", "listen-client-urls=" + client,
		"initial-advertise-peer-urls=" + peer(host), "advertise-client-urls=" + client,
		"initial-cluster=" + strings.Join(initial, ","), "initial-cluster-state=new", "initial-cluster-token=lab",
	}
	if c.tls {
		for _, name := range []string{"ca.pem", "server.pem", "server-key.pem", "peer.pem", "peer-key.pem"} {
			text, err := os.ReadFile(l.path("pki", strconv.Itoa(host), name))
			if err != nil {
				return err
			}
			script = append(script, write("/etc/etcd/"+name, string(text)))
		}
		flags = append(flags, "trusted-ca-file=/etc/etcd/ca.pem", "cert-file=/etc/etcd/server.pem", "key-file=/etc/etcd/server-key.pem", "client-cert-auth=true",
			"peer-trusted-ca-file=/etc/etcd/ca.pem", "peer-cert-file=/etc/etcd/peer.pem", "peer-key-file=/etc/etcd/peer-key.pem", "peer-client-cert-auth=true")
	}
	settings := "[Service]\nExecStart=\nExecStart=" + wrapper + " $ETCD_OPTS \\\n  --" + strings.Join(flags, " \\\n  --") + "\n"
	if c.debian {
		settings = ""
		for _, flag := range flags {
			name, value, _ := strings.Cut(flag, "=")
			settings += variableOf(name) + "=" + value + "\n"
		}
		script = append(script, "rm /etc/systemd/system/etcd{,-member}.service /lib/systemd/system/etcd.service", "ln -s /opt/etcd/etcd /usr/local/bin/", write(l.at.configs[0], labUnit))
	}
	script = append(script, write(l.at.configs[1], settings), "systemctl enable -q "+l.at.unit, "id -u etcd",
		write("/etc/fstab", labDisk+" "+labMount+" none bind,nofail,x-systemd.before="+l.at.unit+"\n"))
	user, err := l.shell(ctx, host, strings.Join(script, "\n"))
	if err != nil {
		return err
	}
	options := "nr_inodes=500,mode=700,size=" + labDiskSize + ",uid=" + strings.TrimSpace(user)
	if _, err := readOutput(exec.CommandContext(ctx, "mount", "-t", "tmpfs", "-o", options, "disk", filepath.Join(l.root, strconv.Itoa(host), "root", labDisk))); err != nil {
		return err
	}
	return l.reboot(ctx, host)
}
