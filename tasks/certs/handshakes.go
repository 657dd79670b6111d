package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

func handshakesType() *engine.Type {
	return engine.Define(engine.Spec[handshakesArgs, handshakesResults, handshakesResults]{
		Name: "certificate_handshakes",
		Doc: "Proves the certificates of a host by TLS handshakes: its member shows what its files have, every peer accepts it, " +
			"and the member accepts the host's client certificates. On localhost, every member has to accept the inventory's certificate. " +
			"The host signs, so keys stay there. It needs no quorum. Problems are results.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, Timeout: 3 * time.Minute, Usual: engine.Usual{Seconds: 0.3},
		Observe: observeHandshakes,
		Report:  func(_ handshakesArgs, r handshakesResults) handshakesResults { return r },
		Plan: func(p engine.Planning, _ handshakesArgs, r handshakesResults) (engine.Planned, handshakesResults) {
			planned := engine.Planned{Summary: "TLS handshakes with the members"}
			for _, text := range r.Problems {
				planned.Details = append(planned.Details, engine.Detail{Name: "problem", Value: text})
			}
			for _, text := range r.Unreached {
				planned.Details = append(planned.Details, engine.Detail{Name: "no answer", Value: text})
			}
			return planned, r
		},
	})
}

type handshakesArgs struct {
	Peers  []string `play:"peers,url" default:"those of the cluster's other members" doc:"The peer URLs to connect to."`
	Staged []string `play:"staged,abspath" default:"the files in use" doc:"The result files of certificate_stage: try these before they are in use, and nothing else."`
}

type handshakesResults struct {
	OK         bool     `play:"ok" doc:"Whether there is no problem."`
	Problems   []string `play:"problems" doc:"Who refuses which certificate, and which one the member does not show."`
	Unreached  []string `play:"unreached" doc:"The URLs that did not answer. Without a quorum, client URLs may not."`
	Stale      bool     `play:"stale" doc:"Whether the member shows another certificate than its file has."`
	StaleTrust bool     `play:"stale_trust" doc:"Whether the member runs with other authorities than its files have. That is not among the problems."`
}

// handshakeTimeout bounds one connection, in which the host may have to sign.
const handshakeTimeout = 5 * time.Second

func observeHandshakes(ctx context.Context, l engine.Look, a handshakesArgs) (r handshakesResults, err error) {
	y, err := readLayout(ctx, l)
	if err != nil {
		return r, err
	}
	if a.Staged == nil && l.Host.Name() != localhost {
		running := y.compareRunning(ctx, l)
		r = handshakesResults{Problems: running.stale, Unreached: running.unreached, Stale: running.stale != nil, StaleTrust: running.staleTrust != nil}
	}
	if a.Peers == nil {
		for _, host := range l.Cluster.Members {
			a.Peers = append(a.Peers, l.Cluster.PeerURLs[host]...)
		}
	}
	peers := lists.Filter(httpsURLs(a.Peers), func(u string) bool { return !slices.Contains(y.peerURLs, u) })
	keys, err := openKeyStore(ctx, l.Host)
	if err != nil {
		return r, err
	}
	for _, w := range y.wanted {
		var urls []string
		if w.has(rolePeerClient) || w.has(rolePeer) && y.authorities[rolePeer] == "" {
			urls = peers
		}
		if w.has(roleClient) || w.has(roleGateway) {
			urls = slices.Concat(urls, lists.Filter(y.clientURLs, func(u string) bool { return !slices.Contains(r.Unreached, u) }))
		}
		own, file, err := loadPair(ctx, keys, y, w, a.Staged)
		if errors.Is(err, errNoKey) {
			r.Problems = append(r.Problems, err.Error())
		} else if err != nil {
			return r, err
		} else if own != nil {
			r.tryAll(ctx, l, urls, peers, own, file)
		}
	}
	slices.Sort(r.Unreached)
	r.OK = r.Problems == nil
	return r, ctx.Err()
}

// loadPair returns a certificate whose key signs on the host, and its file. It is nil if other files are staged.
func loadPair(ctx context.Context, keys *keyStore, y *layout, w wanted, staged []string) (*tls.Certificate, string, error) {
	files := []string{w.CertFile, w.KeyFile}
	c := y.seen[w.CertFile].chain
	if staged != nil {
		for i, file := range files {
			target, err := resolve(ctx, keys.host, file)
			if err != nil || i == 0 && !slices.Contains(staged, target) {
				return nil, "", err
			}
			if slices.Contains(staged, target) {
				files[i] = target + newEnding
			}
		}
		seen, _, err := readFiles(ctx, keys.host, files[0])
		if c = seen[files[0]].chain; c == nil { // a resumed run may have put it in use
			return nil, "", err
		}
	}
	key, err := keys.open(ctx, files[1])
	if err != nil {
		return nil, "", err
	}
	if c == nil || !isKeyOf(key.public, c[0]) {
		return nil, "", fmt.Errorf("%s on %s %w for %s", files[1], keys.host.Name(), errNoKey, files[0])
	}
	return &tls.Certificate{PrivateKey: key, Leaf: c[0], Certificate: lists.Map([]*x509.Certificate(c), func(link *x509.Certificate) []byte { return link.Raw })}, files[0], nil
}

// tryAll shows a certificate at each URL, side by side.
func (r *handshakesResults) tryAll(ctx context.Context, l engine.Look, urls, peers []string, own *tls.Certificate, file string) {
	answers := make([]answer, len(urls))
	var wg sync.WaitGroup
	for i, u := range urls {
		wg.Go(func() { answers[i] = shake(ctx, l, u, own) })
	}
	wg.Wait()
	for i, u := range urls {
		refusal := fmt.Sprintf("%s refuses %s of %s", u, file, l.Host.Name())
		alert, isAlert := errors.AsType[*net.OpError](answers[i].err)
		switch isPeer := slices.Contains(peers, u); {
		case answers[i].err == nil:
		case answers[i].shown == nil || answers[i].isLate:
			r.Unreached = lists.AppendNew(r.Unreached, u)
		case isAlert && alert.Op == "remote error":
			r.Problems = append(r.Problems, fmt.Sprintf("%s (%s): etcd reads its authorities only when it starts, and may allow only some names", refusal, strings.TrimPrefix(alert.Err.Error(), "tls: ")))
		case !answers[i].isShaken:
			r.Problems = append(r.Problems, fmt.Sprintf("%s: %v", refusal, answers[i].err))
		case isPeer: // a port for clients may take only gRPC
			r.Problems = append(r.Problems, refusal+": it closes the connection, as etcd does if a certificate lacks the address that the connection comes from")
		}
	}
}

// answer is what a member has revealed in a handshake.
type answer struct {
	shown    chain    // nil if it was not reached
	accepts  []string // the subjects of its authorities, in DER
	isShaken bool     // this side has finished the handshake
	isLate   bool
	err      error
}

// shake connects from the task's host. With a certificate, it also waits for the answer to a request, since
// a server of TLS 1.3 refuses a client only after the handshake. It does not judge the server, whose
// certificate may be one that has expired and is about to be replaced; nothing secret is sent.
func shake(ctx context.Context, l engine.Look, address string, own *tls.Certificate) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	u, err := url.Parse(address)
	if err != nil {
		return answer{err: err}
	}
	dial := l.Host.Dial
	if l.Host.Name() == localhost && l.Dial != nil {
		dial = l.Dial
	}
	raw, err := dial(ctx, u.Host)
	if err != nil {
		return answer{err: err}
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	c := tls.Client(raw, &tls.Config{
		ServerName: u.Hostname(), MinVersion: tls.VersionTLS12, InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error { a.shown = s.PeerCertificates; return nil },
		GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if a.accepts = lists.Map(r.AcceptableCAs, func(der []byte) string { return string(der) }); own == nil {
				return &tls.Certificate{}, nil
			}
			return own, nil
		},
	})
	if a.err = c.Handshake(); a.err == nil && own != nil {
		a.isShaken = true
		_, _ = io.WriteString(c, "GET /version HTTP/1.0\r\n\r\n") // the read has the reason
		_, a.err = c.Read(make([]byte, 1))
	}
	a.isLate = ctx.Err() != nil
	return a
}

// running is how a member differs from its files.
type running struct {
	stale                 []string // sentences
	staleTrust, unreached []string // URLs
}

// compareRunning connects to the member's own URLs. Authorities are compared by their subjects, each as
// often as it occurs: a new authority often has the subject of the old one.
func (y *layout) compareRunning(ctx context.Context, l engine.Look) (r running) {
	for _, side := range []struct {
		urls           []string
		shows, trusted string
	}{{y.peerURLs, rolePeer, rolePeer}, {y.clientURLs, roleServer, roleClient}} {
		w, ok := y.find(side.shows)
		if !ok {
			continue
		}
		c, file := y.seen[w.CertFile].chain, y.authorities[side.trusted]
		subjects := lists.Map([]*x509.Certificate(y.seen[file].chain.without(nil)), func(ca *x509.Certificate) string { return string(ca.RawSubject) })
		for _, u := range side.urls {
			a := shake(ctx, l, u, nil)
			if a.shown == nil {
				r.unreached = append(r.unreached, u)
				continue
			}
			if c != nil && !a.shown[0].Equal(c[0]) {
				r.stale = append(r.stale, fmt.Sprintf("%s shows another certificate than %s has, so etcd has a copy of that file until it restarts", u, w.CertFile))
			}
			if a.accepts != nil && file != "" && !slices.Equal(slices.Sorted(slices.Values(a.accepts)), slices.Sorted(slices.Values(subjects))) {
				r.staleTrust = append(r.staleTrust, u)
			}
		}
	}
	return r
}
