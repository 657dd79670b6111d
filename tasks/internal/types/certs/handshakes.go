package certs

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func handshakesType() *engine.Type {
	return engine.Define(engine.Spec[handshakesArgs, handshakesResults, handshakesResults]{
		Name: "certificate_handshakes",
		Doc: "Verifies the certificates of a host by TLS handshakes: its member presents the certificates in its files, every peer accepts it, " +
			"and the member accepts the host's client certificates. On localhost, every member has to accept the inventory's certificate. " +
			"The host signs, so keys stay there. It needs no quorum. Problems are returned as results, and do not fail the task.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, Timeout: 3 * time.Minute, Usual: engine.Usual{Seconds: 0.3},
		Observe: observeHandshakes,
		Report:  func(_ handshakesArgs, r handshakesResults) handshakesResults { return r },
		Plan: func(p engine.Planning, _ handshakesArgs, r handshakesResults) (engine.Planned, handshakesResults) {
			planned := engine.Planned{Summary: "TLS handshakes with the members"}
			plans.AddDetails(&planned, "problem", r.Problems)
			plans.AddDetails(&planned, "no answer", r.Unreached)
			return planned, r
		},
	})
}

type handshakesArgs struct {
	Peers  []string `play:"peers,url" default:"those of the cluster's other members" doc:"The peer URLs to connect to."`
	Staged []string `play:"staged,abspath" default:"the files in use" doc:"The result files of certificate_stage: test only these files, before they are activated."`
}

type handshakesResults struct {
	OK         bool     `play:"ok" doc:"Whether there is no problem."`
	Problems   []string `play:"problems" doc:"Who refuses which certificate, and which one the member does not present."`
	Unreached  []string `play:"unreached" doc:"The URLs that did not answer. Without a quorum, client URLs may not."`
	Stale      bool     `play:"stale" doc:"Whether the member presents a certificate that differs from its file."`
	StaleTrust bool     `play:"stale_trust" doc:"Whether the member runs with CAs that differ from its files. That is not among the problems."`
}

func observeHandshakes(ctx context.Context, l engine.Look, a handshakesArgs) (r handshakesResults, err error) {
	y, err := readLayout(ctx, l)
	if err != nil {
		return r, err
	}
	if a.Staged == nil && l.Host.Name() != localhost {
		r = y.compareRunning(ctx, l)
	}
	if a.Peers == nil {
		a.Peers = lists.FlatMap(l.Cluster.Members, func(host string) []string { return l.Cluster.PeerURLs[host] })
	}
	peers := lists.Without(pki.SecureURLs(a.Peers), y.peerURLs...)
	keys := newKeyStore(l.Host, y.machine)
	for _, w := range y.wanted {
		var urls []string
		if w.has(pki.PeerClient) || w.has(pki.Peer) && y.authorities[pki.Peer] == "" {
			urls = peers
		}
		if w.has(pki.Client) || w.has(pki.Gateway) {
			urls = slices.Concat(urls, lists.Without(y.clientURLs, r.Unreached...))
		}
		own, file, err := loadPair(ctx, keys, y, w, a.Staged)
		if errors.Is(err, pki.ErrNoKey) {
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
	c := y.seen[w.CertFile].Chain
	if staged != nil {
		for i, file := range files {
			target, err := startfile.Resolve(ctx, keys.host, file)
			if err != nil || i == 0 && !slices.Contains(staged, target) {
				return nil, "", err
			}
			if slices.Contains(staged, target) {
				files[i] = target + startfile.NewEnding
			}
		}
		seen, _, err := startfile.ReadFiles(ctx, keys.host, files[0])
		if c = seen[files[0]].Chain; c == nil { // a resumed run may have put it in use
			return nil, "", err
		}
	}
	key, err := keys.open(ctx, files[1])
	if err != nil {
		return nil, "", err
	}
	if c == nil || !pki.IsSameKey(key.PublicKey, c[0].PublicKey) {
		return nil, "", fmt.Errorf("%s on %s %w for %s", files[1], keys.host.Name(), pki.ErrNoKey, files[0])
	}
	return c.WithKey(key), files[0], nil
}

// tryAll shows a certificate at each URL, side by side.
func (r *handshakesResults) tryAll(ctx context.Context, l engine.Look, urls, peers []string, own *tls.Certificate, file string) {
	answers := newCaller(l, own).Shake(ctx, urls...)
	for i, u := range urls {
		refusal := fmt.Sprintf("%s refuses %s of %s", u, file, l.Host.Name())
		alert, isAlert := errors.AsType[*net.OpError](answers[i].Err)
		switch isPeer := slices.Contains(peers, u); {
		case answers[i].Err == nil:
		case answers[i].Shown == nil || answers[i].IsLate:
			r.Unreached = lists.AppendNew(r.Unreached, u)
		case isAlert && alert.Op == "remote error":
			r.Problems = append(r.Problems, fmt.Sprintf("%s (%s): etcd reads its CA certificates only when it starts, and may allow only some names", refusal, strings.TrimPrefix(alert.Err.Error(), "tls: ")))
		case !answers[i].IsShaken:
			r.Problems = append(r.Problems, fmt.Sprintf("%s: %v", refusal, answers[i].Err))
		case isPeer: // a port for clients may take only gRPC
			r.Problems = append(r.Problems, refusal+": it closes the connection, as etcd does if a certificate is revoked, or lacks the address that the connection comes from")
		}
	}
}

// newCaller connects from the task's host.
func newCaller(l engine.Look, own *tls.Certificate) pki.Caller {
	if l.Host.Name() == localhost && l.Dial != nil {
		return pki.Caller{Dial: l.Dial, Own: own}
	}
	return pki.Caller{Dial: l.Host.Dial, Own: own}
}

// compareRunning says how the member differs from its files, at its own URLs. A handshake names only the subjects of
// authorities, so the dates of their files count as well.
func (y *layout) compareRunning(ctx context.Context, l engine.Look) (r handshakesResults) {
	r.StaleTrust = y.set.FindUnloaded(ctx, l.Host) != nil
	for _, side := range []struct {
		urls           []string
		shows, trusted string
	}{{y.peerURLs, pki.Peer, pki.Peer}, {y.clientURLs, pki.Server, pki.Client}} {
		w := y.find(side.shows)
		if w == nil {
			continue
		}
		c, file := y.seen[w.CertFile].Chain, y.authorities[side.trusted]
		for i, a := range newCaller(l, nil).Shake(ctx, side.urls...) {
			u := side.urls[i]
			if a.Shown == nil {
				r.Unreached = append(r.Unreached, u)
				continue
			}
			if c != nil && !a.Shown[0].Equal(c[0]) {
				r.Stale, r.Problems = true, append(r.Problems, fmt.Sprintf("%s presents a certificate that differs from %s, so etcd uses a copy of that file until it restarts", u, w.CertFile))
			}
			if _, differs := a.Accepts.FindLoaded(y.seen[file].Chain); differs && file != "" {
				r.StaleTrust = true
			}
		}
	}
	return r
}
