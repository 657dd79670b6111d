package certs

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// kubeadmCertificates are those that belong to etcd, by their paths in kubeadm's folder, without endings.
var kubeadmCertificates = []string{"etcd/server", "etcd/peer", "etcd/healthcheck-client", "apiserver-etcd-client"}

// kubeadm is the source that has kubeadm renew a copy of a certificate. It would write a key and its
// certificate one after the other, and unjudged.
type kubeadm struct{}

// kubeadmPath adds the folders in which Flatcar and snap have it.
const kubeadmPath = "PATH=$PATH:${PWD%/}/opt/bin:${PWD%/}/snap/bin\n"

var oldKubeadm = lazyregexp.New(`^v1\.1?\d\.`)

// locateKubeadm returns kubeadm's folder and the certificate's path in it; "" if it is not one of kubeadm's.
func locateKubeadm(g *group) (dir, stem string) {
	for _, stem := range kubeadmCertificates {
		if dir, ok := strings.CutSuffix(g.orders[0].CertFile, "/"+stem+".crt"); ok && len(g.orders) == 1 && g.orders[0].old != nil {
			return dir, stem
		}
	}
	return "", ""
}

func (kubeadm) nameOf(_ *staging, o *order) string {
	return "the certificate that kubeadm signs for " + o.CertFile
}

func (k kubeadm) preview(ctx context.Context, s *staging, g *group) (offer, error) {
	o := g.orders[0]
	dir, stem := locateKubeadm(g)
	if dir == "" || s.host == localhost {
		return s.leave(g, "kubeadm does not renew it")
	}
	caFile, keyFile := dir+"/etcd/ca.crt", dir+"/etcd/ca.key"
	seen, _, err := startfile.ReadFiles(ctx, s.keys.host, caFile, keyFile)
	if err != nil {
		return offer{}, err
	}
	result, err := s.keys.host.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", kubeadmPath + "command -v kubeadm >/dev/null && { kubeadm version -o short || :; }"}, Unaffected: true})
	ca := seen[caFile].Chain
	switch {
	case err != nil:
		return offer{}, err
	case result.ExitCode != 0:
		return offer{}, refusal{"kubeadm is not installed there; install it, or " + nameSource}
	case oldKubeadm.MatchString(string(result.Stdout)):
		return offer{}, refusal{fmt.Sprintf("kubeadm is %s there, and has the command certs only from 1.20 on; %s", prose.LastLine(result.Stdout), nameSource)}
	case ca == nil || !seen[keyFile].Exists:
		return offer{}, refusal{fmt.Sprintf("kubeadm cannot sign without %s and %s; %s", caFile, keyFile, nameSource)}
	}
	if err := certissue.CheckAuthority(ca[0], caFile); err != nil {
		return offer{}, refusal{err.Error()}
	}
	if problems := s.judgeAuthority(o, ca[:1]); problems != nil {
		return offer{}, refusal{k.nameOf(s, o) + " " + strings.Join(problems, ", and ")}
	}
	return offer{limits: ca[:1], texts: []string{fmt.Sprintf("%s; by kubeadm certs renew %s", describe(o.old[0]), kubeadmName(stem))}}, nil
}

func kubeadmName(stem string) string { return strings.ReplaceAll(stem, "/", "-") }

// kubeadmScript has kubeadm renew the certificate $2 with the name $3 in a folder of its own. $1 is
// kubeadm's folder. The new certificate and key become the files $4 and $5.
const kubeadmScript = kubeadmPath + `umask 077
pki=${PWD%/}$1 work=${PWD%/}$1/.etcdplay-renew
rm -rf "$work"; mkdir "$work" "$work/etcd"; trap 'rm -rf "$work"' EXIT
ln -s "$pki/etcd/ca.crt" "$pki/etcd/ca.key" "$work/etcd/"
cp "$pki/$2.crt" "$work/$2.crt"
kubeadm certs renew "$3" --cert-dir "$work" >"$work/log" 2>&1 && [ -s "$work/$2.key" ] ||
  { echo "kubeadm certs renew $3: $(grep -v '^To see the stack' "$work/log" | tail -n 1)" >&2; exit 1; }
mv "$work/$2.crt" ".$4"; mv "$work/$2.key" ".$5"`

func (kubeadm) supply(ctx context.Context, h engine.Hands, _ *staging, g *group) ([]pki.Chain, error) {
	dir, stem := locateKubeadm(g)
	staged := g.orders[0].file + startfile.NewEnding
	if err := startfile.RunScript(ctx, h.Host, nil, kubeadmScript, dir, stem, kubeadmName(stem), staged, g.keyFile+startfile.NewEnding); err != nil {
		return nil, err
	}
	seen, _, err := startfile.ReadFiles(ctx, h.Host, staged)
	if err == nil && seen[staged].Chain == nil {
		err = fmt.Errorf("kubeadm has written no certificate for %s on %s", path.Base(stem), h.Host.Name())
	}
	return []pki.Chain{seen[staged].Chain}, err
}
