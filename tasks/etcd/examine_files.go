package etcd

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// CertificateFiles is the files for TLS that etcd would start with on a host. CompareCertificates
// judges them.
type CertificateFiles struct {
	server, peer keyPair
	peerClient   keyPair // for its connections to other members, if that is not peer
	clientCA     *tlsFile
	peerCA       *tlsFile
}

// keyPair is a certificate with its key. Each is nil if no setting names a file of the host.
type keyPair struct{ cert, key *tlsFile }

// tlsFile is one file. If it could not be read, and etcd may be able to, it has only a path.
type tlsFile struct {
	path         string
	isKey        bool
	problem      string // why etcd cannot load it
	certificates []*x509.Certificate
	public       crypto.PublicKey // of a key
}

// tlsFilesScript prints for each file a line with its state, and then its certificates, or the
// public part of its key. $1 and $2 are etcd's user and group. Each further argument is key:PATH or
// cert:PATH. Only root can try to read a file as another user.
const tlsFilesScript = `user=$1 group=${2:-$(id -g "$1" 2>/dev/null)}
shift 2
as= able=
if [ -n "$user" ]; then
  as="setpriv --reuid=$user --regid=$group --init-groups --"
  if $as true 2>/dev/null; then able=1; else as=; [ "$(id -un)" != "$user" ] || able=1; fi
fi
for f do
  p=.${f#*:}
  if [ ! -e "$p" ]; then
    if [ -x "${p%/*}" ] || [ "$(id -u)" = 0 ]; then echo "@missing"; else echo "@unknown"; fi
  elif [ -n "$able" ] && ! $as test -r "$p"; then echo "@denied"
  elif [ ! -r "$p" ]; then echo "@unknown"
  elif [ "${f%%:*}" = cert ]; then echo "@read"; sed -n '/-----BEGIN CERTIFICATE-----/,/-----END /p' "$p"; echo
  elif ! grep -q 'PRIVATE KEY-----' "$p"; then echo "@nokey"
  else echo "@read"; openssl pkey -in "$p" -passin pass: -pubout 2>/dev/null || [ $? != 1 ] || echo refused
  fi
done`

// ReadCertificateFiles reads the files for TLS that the settings name, in one round trip. Keys stay
// on the host. The result is nil if etcd listens at no URL with https, or if the files are not known.
func ReadCertificateFiles(ctx context.Context, r conn.Reader, start etcdunit.Start) *CertificateFiles {
	var all []*tlsFile
	var args []string
	file := func(flag string) *tlsFile {
		set, unclear := start.Setting(flag)
		if unclear != "" || set.Value == "" {
			return nil
		}
		f := &tlsFile{path: start.HostPath(set.Value), isKey: strings.HasSuffix(flag, "key-file")}
		if dir := start.Env["ETCD_SSL_DIR"]; dir != "" && !start.InContainer() { // Container Linux's wrapper mounts it
			f.path, _ = pathMapping{path.Clean(dir)}.hostPath(f.path)
		}
		if !path.IsAbs(f.path) || strings.ContainsAny(f.path, "%$\x00") {
			return nil
		}
		kind := "cert:"
		if f.isKey {
			kind = "key:"
		}
		all, args = append(all, f), append(args, kind+f.path)
		return f
	}
	pair := func(prefix string) keyPair { return keyPair{file(prefix + "cert-file"), file(prefix + "key-file")} }
	isSecure := func(flag string) bool { set, _ := start.Setting(flag); return strings.Contains(set.Value, "https://") }
	c := &CertificateFiles{}
	if isSecure("listen-client-urls") {
		c.server, c.clientCA = pair(""), file("trusted-ca-file")
	}
	if isSecure("listen-peer-urls") {
		c.peer, c.peerClient, c.peerCA = pair("peer-"), pair("peer-client-"), file("peer-trusted-ca-file")
	}
	if len(all) == 0 {
		return nil
	}
	user, group := start.PlainUser()
	result, err := r.Query(ctx, conn.Command{Argv: append([]string{"sh", "-c", tlsFilesScript, "sh", user, group}, args...)})
	answers := strings.Split("\n"+string(result.Stdout), "\n@")[1:]
	if err != nil || result.Truncated || len(answers) != len(all) {
		return nil // the other facts of the host still count
	}
	for i, f := range all {
		state, text, _ := strings.Cut(answers[i], "\n")
		f.parse(state, text, user)
	}
	return c
}

// parse takes what tlsFilesScript has printed for the file.
func (f *tlsFile) parse(state, text, user string) {
	switch {
	case state == "missing" && !strings.HasPrefix(f.path, "/run/"): // there, the start of the unit may make it
		f.problem = f.path + " does not exist"
	case state == "denied":
		f.problem = fmt.Sprintf("etcd's user %s cannot read %s", user, f.path)
	case state == "nokey", f.isKey && strings.TrimSpace(text) == "refused":
		f.problem = f.path + " is not a key, or needs a passphrase"
	case state != "read":
	case f.isKey:
		if block, _ := pem.Decode([]byte(text)); block != nil {
			f.public, _ = x509.ParsePKIXPublicKey(block.Bytes) // a key of an unknown kind is not compared
		}
	default:
		if block, _ := pem.Decode([]byte(text)); block == nil {
			f.problem = f.path + " contains no certificate in PEM"
		}
		f.certificates, _ = parseCertificates("", f.path, []byte(text)) // an older etcd may accept what this program does not
	}
}

// chain is the certificates of the file, the leaf first; nil if they are not known.
func (f *tlsFile) chain() []*x509.Certificate {
	if f == nil {
		return nil
	}
	return f.certificates
}

// findProblems returns why etcd cannot load the pair.
func (p keyPair) findProblems() (problems []string) {
	for _, f := range []*tlsFile{p.cert, p.key} {
		if f != nil && f.problem != "" {
			problems = append(problems, f.problem)
		}
	}
	if p.cert.chain() == nil || p.key == nil {
		return problems
	}
	if key, ok := p.key.public.(interface{ Equal(crypto.PublicKey) bool }); ok && !key.Equal(p.cert.chain()[0].PublicKey) {
		problems = append(problems, fmt.Sprintf("the key %s does not match the certificate %s", p.key.path, p.cert.path))
	}
	return problems
}
