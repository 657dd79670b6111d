package scripttest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io/fs"
	"maps"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/playbooks"
)

// call is a shipped playbook as an operator calls it on a cluster that serves.
type call struct {
	playbook string
	args     []string
	clean    string // what stops it with good credentials; "" if nothing does
}

// secured is one cluster, and the playbooks that look at it with the credentials
// of the inventory.
type secured struct {
	up    []string
	calls []call
	login bool // it has a user whose password counts
}

var securedClusters = map[string]secured{
	"api 3": {
		up: []string{"--spares", "1"}, login: true,
		calls: []call{
			{"recover-quorum-v3", []string{"--confirm", "lose 0 revisions", "--var", "lost=[]"}, "has a quorum (Q12)"},
			{"restore-v3", []string{"--confirm", "replace the living cluster", "--var", "even_if_healthy=true"}, ""},
			{"replace-member", []string{"--var", "failed=demo-etcd-2", "--var", "even_if_healthy=true"}, ""},
			{"join-member", []string{"--var", "new=demo-etcd-4"}, ""},
			{"scale", []string{"--var", "new=demo-etcd-4"}, ""},
			{"move-cluster", []string{"--var", "from=demo-etcd-2", "--var", "to=demo-etcd-4"}, ""},
			{"provision-member", []string{"--var", "new=demo-etcd-4", "--var", "directory=/tmp"}, ""},
			{"start-member", []string{"--var", "hosts=demo-etcd-2"}, ""},
			{"change-address", []string{"--var", "hosts=demo-etcd-2"}, ""},
			{"stop-member", []string{"--var", "hosts=demo-etcd-2"}, ""},
			{"stop-stray", []string{"--var", "hosts=demo-etcd-4"}, ""},
			{"disarm-alarm", []string{"--var", "alarm=NOSPACE"}, ""},
			{"end-downgrade", nil, ""},
			{"match-version", []string{"--var", "hosts=demo-etcd-4"}, ""},
			{"snapshot-v3", nil, ""},
			{"backup", nil, "does not say where to keep backups"},
			{"prune-backups", nil, "does not say where to keep backups"},
			{"rolling-restart", nil, ""},
			{"rolling-reboot", nil, ""},
			{"move-data", []string{"--var", "to=/var/lib/etcd-moved"}, ""},
			{"move-data-member", []string{"--var", "member=demo-etcd-2", "--var", "to=/var/lib/etcd-moved"}, ""},
			{"enable-tls", nil, ""},
			{"enable-tls-member", []string{"--var", "member=demo-etcd-2"}, ""},
			{"reboot-member", []string{"--var", "member=demo-etcd-2"}, ""},
			{"restart-member", []string{"--var", "member=demo-etcd-2"}, ""},
			{"configure", []string{"--var", `set={"max-txn-ops"="256"}`}, ""},
			{"configure-member", []string{"--var", "member=demo-etcd-2", "--var", `set={"max-txn-ops"="256"}`}, ""},
			{"defrag", []string{"--var", "min_free=0"}, ""},
			{"restore-keys", []string{"--var", "prefix=/"}, "No key matches /"},
			{"free-space", nil, ""},
			{"move-leader", nil, ""},
			{"enable-auth", nil, ""},
			{"disable-auth", nil, ""},
			{"upgrade", []string{"--var", "to=3.7"}, ""},
			{"upgrade-check", []string{"--var", "to=3.7"}, ""},
			{"upgrade-release", []string{"--var", "to=3.7.5"}, ""},
			{"upgrade-member", []string{"--var", "member=demo-etcd-2", "--var", "to=3.7.5"}, ""},
			{"downgrade", []string{"--var", "to=3.6.18"}, ""},
			{"promote-member", nil, ""},
			{"purge", []string{"--var", "old=demo-etcd-2:/var/lib/etcd.replaced-20261122T095500Z-0a1b"}, ""},
			{"remove-member", []string{"--var", "member=demo-etcd-2", "--var", "allow_no_tolerance=true"}, ""},
		},
	},
	"api 2": {
		up: []string{"--spares", "1", "--api", "2", "--etcd", filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), "3.4", "etcd")}, login: true,
		calls: []call{
			{"force-new-cluster-v2", []string{"--confirm", "demo goes on with demo-etcd-1", "--var", "survivor=demo-etcd-1"}, "has a quorum (Q12)"},
			{"join-member-v2", []string{"--var", "new=demo-etcd-4"}, ""},
		},
	},
	"no cluster yet": {
		up:    []string{"--members", "0", "--spares", "3"},
		calls: []call{{"bootstrap", nil, ""}},
	},
}

// withoutCredentials are the playbooks that speak to no cluster of the inventory, and those
// that want the ID of a member, which a test learns only from the cluster. The others call them.
// renew-certificates, rotate-ca and undo-restore have to work with credentials that the members refuse.
var withoutCredentials = []string{"prepare-host", "authority-member", "certificates-member", "renew-certificates", "rotate-ca", "change-address-member", "clear-package", "defrag-member", "enable-jwt", "first-certificates", "leave-member", "schedule", "undo-restore"}

// TestUnusableCredentials runs every shipped playbook with credentials that are
// wrong or cannot be read: each run ends before it changes anything, and names the
// cause. With good ones it would have gone further, which its plan shows.
func TestUnusableCredentials(t *testing.T) {
	t.Parallel()
	covered := slices.Clone(withoutCredentials)
	for name, c := range securedClusters {
		for _, a := range c.calls {
			covered = append(covered, a.playbook)
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			skipSlow(t)
			programtest.Program(t)
			if slices.Contains(c.up, "--api") {
				programtest.Etcd(t, "3.4")
			}
			c.test(t)
		})
	}
	shipped, err := fs.Glob(playbooks.FS, "*.hcl")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range shipped {
		if !slices.Contains(covered, strings.TrimSuffix(file, ".hcl")) {
			t.Errorf("%s is run with no credentials", file)
		}
	}
}

func (c secured) test(t *testing.T) {
	o := operator{t: t, home: t.TempDir()}
	up := append([]string{"sandbox", "up", "--tls", "--auth"}, c.up...)
	if code, said := o.run(up...); code != 0 {
		t.Fatal(said)
	}
	t.Cleanup(func() {
		if code, said := o.run("sandbox", "down"); code != 0 {
			t.Error(said)
		}
	})
	box, err := sandbox.Open(filepath.Join(o.home, "etcdplay", "sandboxes", "demo"))
	if err != nil {
		t.Fatal(err)
	}
	before, err := script.InvocationsOf(box)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range c.calls {
		args := append([]string{"plan", a.playbook, "-i", box.Inventory()}, withoutConfirm(a.args)...)
		code, said := o.run(args...)
		// With API 2, etcd hashes the password for each request. On a busy machine that outlasts an election timeout.
		for try := 0; try < 5 && strings.Contains(said, "because other members answer slowly"); try++ {
			code, said = o.run(args...)
		}
		if (code != 0) != (a.clean != "") || !strings.Contains(said, a.clean) {
			t.Errorf("%s with good credentials ends with %d, want %q:\n%s", a.playbook, code, a.clean, said)
		}
	}
	faults := unusable(t, box)
	for _, name := range slices.Sorted(maps.Keys(faults)) {
		f := faults[name]
		if f.login && !c.login {
			continue
		}
		inventory := f.inventory(t, box)
		for _, a := range sample.Some(t, name, len(c.calls)/4+1, c.calls) {
			code, said := o.run(append([]string{"run", a.playbook, "--yes", "-i", inventory}, a.args...)...)
			if code == 0 || f.login && code != 7 || !strings.Contains(said, f.cause) {
				t.Errorf("%s with %s ends with %d, want %q:\n%s", a.playbook, name, code, f.cause, said)
			}
		}
	}
	after, err := script.InvocationsOf(box)
	if err != nil {
		t.Fatal(err)
	}
	if after != before {
		t.Errorf("members were stopped or restarted; before:\n%safter:\n%s", before, after)
	}
}

// withoutConfirm is args for a plan, which asks nothing.
func withoutConfirm(args []string) []string {
	if len(args) > 1 && args[0] == "--confirm" {
		return args[2:]
	}
	return args
}

// operator runs the program as a process of its own.
type operator struct {
	t    *testing.T
	home string
}

// run is the exit code and all that was said, on one line.
func (o operator) run(args ...string) (code int, said string) {
	o.t.Helper()
	cmd := exec.Command("etcdplay", args...)
	cmd.Env = append(os.Environ(), "HOME="+o.home, "XDG_STATE_HOME="+o.home, "TMPDIR="+o.home)
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState == nil {
		o.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), strings.Join(strings.Fields(string(out)), " ")
}

// fault is one thing that is wrong with the credentials of an inventory.
type fault struct {
	argument string // whose file is replaced
	text     []byte // that the file holds instead; nil for no file at all
	cause    string // that the message has to name
	login    bool   // it matters only where a login is needed
}

// inventory is that of the sandbox with the fault.
func (f fault) inventory(t *testing.T, box *sandbox.Sandbox) string {
	t.Helper()
	text, err := os.ReadFile(box.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.CreateTemp(box.Dir, "fault-*")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.Write(f.text); err != nil {
		t.Fatal(err)
	}
	if f.text == nil {
		if err := os.Remove(file.Name()); err != nil {
			t.Fatal(err)
		}
	}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		if name, _, ok := strings.Cut(line, "="); ok && strings.TrimSpace(name) == f.argument {
			lines[i] = f.argument + " = \"" + filepath.Base(file.Name()) + "\""
			break // the tls block comes before server_tls
		}
	}
	path := file.Name() + ".hcl"
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// unusable is what may be wrong with credentials.
func unusable(t *testing.T, box *sandbox.Sandbox) map[string]fault {
	t.Helper()
	ca, _, _ := box.ClientFiles()
	authority, err := os.ReadFile(ca)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(authority)
	stranger, key := selfSigned(t)
	var wide []byte
	for _, unit := range utf16.Encode([]rune("password")) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("sealed")})
	return map[string]fault{
		"a wrong password":        {argument: "password_file", text: []byte("wrong "), cause: "ends with a space", login: true},
		"no password file":        {argument: "password_file", cause: "no such file or directory (password_file)"},
		"an empty password":       {argument: "password_file", text: []byte("\n"), cause: "which is empty"},
		"a password in UTF-16":    {argument: "password_file", text: wide, cause: "save it as UTF-8"},
		"no CA file":              {argument: "ca_file", cause: "no such file or directory (ca_file)"},
		"an empty CA":             {argument: "ca_file", text: []byte{}, cause: "(ca_file) contains no PEM certificate: it is empty"},
		"a CA in DER":             {argument: "ca_file", text: block.Bytes, cause: "openssl x509 -inform DER"},
		"another authority":       {argument: "ca_file", text: stranger, cause: "is not trusted"},
		"a CA instead of the key": {argument: "key_file", text: authority, cause: "(key_file) contains no PEM private key"},
		"an encrypted key":        {argument: "key_file", text: encrypted, cause: "is encrypted"},
		"a key of another pair":   {argument: "key_file", text: key, cause: "does not match the certificate in"},
		"a damaged certificate":   {argument: "cert_file", text: bytes.Replace(authority, []byte("MII"), []byte("AAA"), 1), cause: "is damaged"},
	}
}

// selfSigned is an authority that issued nothing, and its key, in PEM.
func selfSigned(t *testing.T) (cert, key []byte) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "a stranger"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
}
