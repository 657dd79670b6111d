package etcd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// pathMapping finds the host's path of a file that etcd's settings name: etcd may run
// in a container.
type pathMapping struct {
	sslDir string // the host's folder that the container has as containerSSL; "" without a container
}

// sharedDirs are the folders that Container Linux's wrapper mounts into its container
// under the same path.
var sharedDirs = []string{"/usr/share/ca-certificates", "/var/lib/etcd", "/run"}

const containerSSL = "/etc/ssl/certs"

// readPathMapping reads the unit's variable by which Container Linux's wrapper knows
// the folder of certificates.
func readPathMapping(ctx context.Context, l engine.Look) (pathMapping, error) {
	unit, err := l.Host.Unit(ctx, l.Cluster.Unit)
	if err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return pathMapping{}, err
	}
	for _, variable := range unit.Environment {
		if dir, ok := strings.CutPrefix(variable, "ETCD_SSL_DIR="); ok {
			return pathMapping{path.Clean(dir)}, nil
		}
	}
	return pathMapping{}, nil
}

// hostPath is the host's path of a file that etcd's settings name. ok is false if the
// file is not visible in the container.
func (p pathMapping) hostPath(file string) (string, bool) {
	if p.sslDir == "" {
		return file, true
	}
	if rest, ok := strings.CutPrefix(file, containerSSL+"/"); ok {
		return path.Join(p.sslDir, rest), true
	}
	return file, slices.ContainsFunc(sharedDirs, func(dir string) bool { return strings.HasPrefix(file, dir+"/") })
}

// addInvisible reports a file that etcd's container cannot see.
func (x *certificateChecker) addInvisible(name string) {
	x.found.addProblem("%s is not visible in etcd's container; put it below %s (on the host %s)", name, containerSSL, x.paths.sslDir)
}

// readFile reads a file that etcd reads too. The text is nil if it reported a problem.
func (x *certificateChecker) readFile(ctx context.Context, name string) ([]byte, string, error) {
	at, ok := x.paths.hostPath(name)
	if !ok {
		x.addInvisible(name)
		return nil, at, nil
	}
	text, err := x.Host.ReadFile(ctx, at)
	switch {
	case err == nil:
		return text, at, x.checkReadable(ctx, name, at)
	case errors.Is(err, fs.ErrNotExist):
		x.found.addProblem("%s does not exist on %s", at, x.Host.Name())
		return nil, at, nil
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, conn.ErrRefused), ctx.Err() != nil:
		return nil, at, err
	}
	x.found.addProblem("%s cannot be read on %s: %v", at, x.Host.Name(), err)
	return nil, at, nil
}

// loadCertificate reads a certificate and checks its key. It is nil if there is no
// certificate, which is reported. Its dates count only if it isShown to somebody.
func (x *certificateChecker) loadCertificate(ctx context.Context, name string, key *string, isShown bool) (*certificate, error) {
	x.found.Files = lists.AppendNew(x.found.Files, name)
	text, _, err := x.readFile(ctx, name)
	if err != nil || text == nil {
		return nil, err
	}
	cert := parseChain(x, name, text)
	if cert == nil {
		return nil, nil
	}
	if isShown {
		cert.checkValidity(x)
	}
	if end := cert.leaf.NotAfter; x.found.Expires.IsZero() || end.Before(x.found.Expires) {
		x.found.Expires = end
	}
	if key == nil {
		x.found.addProblem("server_tls has no key file for %s", name)
		return cert, nil
	}
	return cert, x.checkKey(ctx, *key, cert)
}

// loadAuthorities reads the certificates of trusted authorities. It is nil if it
// reported a problem.
func (x *certificateChecker) loadAuthorities(ctx context.Context, name string) (*x509.CertPool, error) {
	text, _, err := x.readFile(ctx, name)
	if err != nil || text == nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		x.found.addProblem("%s contains no certificate%s", name, describeNonPEM(text))
		return nil, nil
	}
	return pool, nil
}

// checkKey checks a key on the host, without reading it: it has to exist, be readable
// by etcd and by no others, and match the certificate. The host's openssl compares
// them.
func (x *certificateChecker) checkKey(ctx context.Context, name string, cert *certificate) error {
	at, ok := x.paths.hostPath(name)
	if !ok {
		x.addInvisible(name)
		return nil
	}
	info, err := x.Host.Stat(ctx, at)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		x.found.addProblem("%s does not exist on %s", at, x.Host.Name())
		return nil
	case err != nil:
		return err
	}
	if info.Mode.IsRegular() && info.Mode.Perm()&0o004 != 0 {
		x.found.addWarning("every user can read the key %s (mode %04o); run chmod 0600 %s", at, info.Mode.Perm(), at)
	}
	if err := x.checkReadable(ctx, name, at); err != nil {
		return err
	}
	r, err := x.Host.Query(ctx, conn.Command{Argv: []string{"openssl", "pkey", "-in", "." + at, "-passin", "pass:", "-pubout", "-outform", "DER"}})
	switch {
	case isProgramMissing(r, err):
		x.found.addWarning("not checked whether %s matches %s, because %s has no openssl", at, cert.file, x.Host.Name())
	case err != nil:
		return err
	case r.ExitCode != 0:
		x.found.addProblem("%s is not a key, or needs a passphrase (openssl pkey)", at)
	case !bytes.Equal(r.Stdout, cert.leaf.RawSubjectPublicKeyInfo):
		x.found.addProblem("the key %s does not match the certificate %s", at, cert.file)
	}
	return nil
}

// isProgramMissing reports whether the host does not have the program that it was to run.
func isProgramMissing(r conn.Result, err error) bool {
	return errors.Is(err, fs.ErrNotExist) || err == nil && r.ExitCode == 127
}

// checkReadable checks that etcd's user can read a file, by trying as that user. The
// mode alone says nothing about parent folders, links and access control lists.
func (x *certificateChecker) checkReadable(ctx context.Context, name, at string) error {
	user := x.Cluster.User
	if user == "" || user == "root" {
		return nil
	}
	test := []string{"test", "-r", "." + at}
	r, err := x.Host.Query(ctx, conn.Command{Argv: append([]string{"setpriv", "--reuid=" + user, "--regid=" + cmp.Or(x.Cluster.Group, user), "--init-groups", "--"}, test...)})
	if isProgramMissing(r, err) || err == nil && r.ExitCode != 0 && len(r.Stderr) > 0 {
		// Without root, a file can only be read as the login user.
		me, err := x.Host.Query(ctx, conn.Command{Argv: []string{"id", "-un"}})
		if err != nil {
			return err
		}
		if strings.TrimSpace(string(me.Stdout)) != user {
			x.found.addWarning("not checked whether user %s can read %s, because that needs root (%s)", user, at, firstLine(r.Stderr))
			return nil
		}
		r, err = x.Host.Query(ctx, conn.Command{Argv: test})
		if err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if r.ExitCode != 0 {
		rights := ""
		if info, err := x.Host.Stat(ctx, at); err == nil {
			rights = fmt.Sprintf(" (mode %04o, owner %s:%s)", info.Mode.Perm(), info.Owner, info.Group)
		}
		x.found.addProblem("etcd's user %s cannot read %s on %s%s", user, at, x.Host.Name(), rights)
	}
	return nil
}

func firstLine(b []byte) string {
	line, _, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	return line
}
