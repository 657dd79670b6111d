package certs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// source is where new certificates come from.
type source interface {
	// preview judges what can be known without signing, and says what a group would get. Its error is a
	// refusal if the source cannot be used for the group.
	preview(ctx context.Context, s *staging, g *group) (offer, error)
	// supply stages the group's new key, if it gets one, and returns a certificate for each order. The caller
	// judges them.
	supply(ctx context.Context, h engine.Hands, s *staging, g *group) ([]pki.Chain, error)
	// nameOf says, for messages, where the certificate of an order comes from.
	nameOf(s *staging, o *order) string
}

// offer is what a source has for a group.
type offer struct {
	texts    []string // for each order, what it gets; nil if the group stays
	why      string   // why it stays
	isLeft   bool     // it stays only because the source has nothing for it
	keepsKey bool
	limits   pki.Chain // the certificates and authorities with which the new ones expire, as far as they are known
	pins     []string  // what an approval of the plan covers, such as checksums of certificates
}

// signer is a source that has a key made on the host, and signs that.
type signer struct {
	name string
	sign func(ctx context.Context, s *staging, o *order, key *pki.HostKey) (pki.Chain, error)
	// issuer is the signing authority with those above it; nil if it is not known before.
	issuer pki.Chain
}

func (n signer) nameOf(_ *staging, o *order) string {
	return fmt.Sprintf("the certificate that %s signs for %s", n.name, o.CertFile)
}

func (n signer) preview(ctx context.Context, s *staging, g *group) (found offer, err error) {
	kind := g.orders[0].keyKind()
	if found.limits = n.issuer; n.issuer == nil {
		found.limits = s.authorities.LongestLasting()
	}
	var problems []string
	for _, o := range g.orders {
		if o.isDamaged {
			problems = append(problems, o.CertFile+" has no certificate that can be read, so its subject and names are not known; "+
				"put the old one back, or remove the file to get a certificate without a subject")
		}
		text := fmt.Sprintf("%s; new key (%s); signed by %s", describe(o.template()), kind, n.name)
		if n.issuer != nil {
			for _, problem := range s.judgeAuthority(o, n.issuer) {
				problems = append(problems, n.nameOf(s, o)+" "+problem)
			}
			found.pins = []string{pki.DescribeAuthority(n.issuer[0])}
			if time.Now().Add(o.lifetime(s.validFor)).After(n.issuer.Until()) {
				text += " until the CA expires on " + pki.FormatDay(n.issuer.Until())
			} else {
				text += " for " + describeLife(o.lifetime(s.validFor))
			}
		}
		found.texts = append(found.texts, text)
	}
	if problems != nil {
		return found, refusal(problems)
	}
	return found, s.keys.checkKind(ctx, kind)
}

func describeLife(d time.Duration) string {
	if d < 48*time.Hour {
		return prose.Duration(d)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}

func (n signer) supply(ctx context.Context, h engine.Hands, s *staging, g *group) (all []pki.Chain, err error) {
	key, err := s.keys.create(ctx, h, g.keyFile+startfile.NewEnding, g.orders[0].keyKind())
	if err != nil {
		return nil, err
	}
	for _, o := range g.orders {
		c, err := n.sign(ctx, s, o, key)
		if err != nil {
			return nil, fmt.Errorf("signing %s of %s: %w", o.CertFile, s.host, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// openAuthority returns the source that signs with the key of one of the authorities.
func openAuthority(authorities pki.Chain, caFile, keyFile string) (source, error) {
	issuer, key, err := certissue.FindIssuer(authorities, caFile, keyFile)
	if err != nil {
		return nil, err
	}
	return signer{name: strconv.Quote(issuer[0].Subject.String()), issuer: issuer, sign: func(_ context.Context, s *staging, o *order, host *pki.HostKey) (pki.Chain, error) {
		return certissue.Issue(o.template(), o.lifetime(s.validFor), host.PublicKey, issuer, key)
	}}, nil
}

// openCommand returns the source that runs a command of the site.
func openCommand(command string) source {
	return signer{name: "sign_command", sign: func(ctx context.Context, s *staging, o *order, key *pki.HostKey) (pki.Chain, error) {
		request, err := o.request(key)
		if err != nil {
			return nil, err
		}
		var stdout, stderr bytes.Buffer
		cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
		cmd.Env = append(os.Environ(), describeForCommand(s, o)...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = bytes.NewReader(request), &stdout, &stderr, time.Second
		onhost.EndWithParent(cmd)
		if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) { // which is for a daemon that it has started
			return nil, errors.New(strings.TrimSuffix(fmt.Sprintf("sign_command: %v: %s", err, prose.LastLine(stderr.Bytes())), ": "))
		}
		c, err := pki.ParseChain(stdout.Bytes())
		if err != nil {
			return nil, errors.New(strings.TrimSuffix(fmt.Sprintf("the output of sign_command %v: %s", err, prose.LastLine(stderr.Bytes())), ": "))
		}
		return c, nil
	}}
}

// describeForCommand returns the variables that docs/reference/formats.md lists.
func describeForCommand(s *staging, o *order) (env []string) {
	t := o.template()
	prefixed := func(prefix string, names []string) []string {
		return lists.Map(names, func(name string) string { return prefix + name })
	}
	addresses, hours := lists.Map(t.IPAddresses, net.IP.String), (o.lifetime(s.validFor)+time.Hour-1)/time.Hour
	for name, values := range map[string][]string{
		"CLUSTER": {s.cluster}, "HOST": {s.host}, "FILE": {o.CertFile}, "ROLES": o.Roles, "COMMON_NAME": {o.commonName()},
		"DNS_NAMES": t.DNSNames, "ADDRESSES": addresses, "USES": lists.Map(t.ExtKeyUsage, pki.UsageName),
		"ALT_NAMES": slices.Concat(prefixed("DNS:", t.DNSNames), prefixed("IP:", addresses),
			prefixed("email:", t.EmailAddresses), prefixed("URI:", lists.Map(t.URIs, (*url.URL).String))),
		"HOURS": {strconv.Itoa(int(hours))}, "DAYS": {strconv.Itoa(int(hours+23) / 24)},
	} {
		env = append(env, "ETCDPLAY_CERT_"+name+"="+strings.Join(values, ","))
	}
	return env
}
