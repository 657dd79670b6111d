package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

func peerPortsType() *engine.Type {
	return engine.Define(engine.Spec[struct{}, peerPortsResults, peerPortsResults]{
		Name: "etcd_peer_ports",
		Doc: "Connects from the host of each member to the peer ports of the others, and reports those that are blocked. A plan warns about them. " +
			"A firewall that answers like a closed port is found only while etcd listens behind it.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observePeerPorts, Plan: planPeerPorts,
		Report: func(_ struct{}, r peerPortsResults) peerPortsResults { return r },
	})
}

type peerPortsResults struct {
	Problem  string   `play:"problem" doc:"Which hosts cannot connect to which ports, and what to do; empty if no port is seen to be blocked."`
	Untested []string `play:"untested" doc:"The hosts from which a connection could not be tried."`
}

// portAnswer is how an attempt to connect has ended. The texts of failures are those of the kernel's errors.
type portAnswer string

const (
	portUntested portAnswer = ""
	portOpen     portAnswer = "open"
	portClosed   portAnswer = "connection refused"
	portSilent   portAnswer = "timed out"
)

var portFailures = []portAnswer{portClosed, portSilent, "no route to host", "network is unreachable"}

func observePeerPorts(ctx context.Context, l engine.Look, _ struct{}) (r peerPortsResults, err error) {
	hosts := l.Cluster.Members
	answers := lists.MapParallel(hosts, func(from string) []portAnswer {
		h, err := l.At(ctx, from)
		if err != nil {
			return make([]portAnswer, len(hosts))
		}
		return lists.MapParallel(hosts, func(to string) portAnswer { return tryPeerURLs(ctx, h, l.Cluster.PeerURLs[to]) })
	})
	for to, host := range hosts {
		var blocked, causes []string
		isListening := answers[to][to] == portOpen
		for from, other := range hosts {
			switch answer := answers[from][to]; {
			case from == to, answer == portOpen:
			case answer == portUntested:
				r.Untested = lists.AppendNew(r.Untested, other)
			case answer != portClosed || isListening:
				blocked = append(blocked, other)
				causes = lists.AppendNew(causes, string(answer))
			}
		}
		if blocked != nil {
			r.Problem += fmt.Sprintf("The peer port of %s at %s cannot be reached from %s (%s). ",
				host, prose.List(l.Cluster.PeerURLs[host]), prose.List(blocked), strings.Join(causes, ", "))
		}
	}
	if r.Problem != "" {
		r.Problem += "Open the peer port in the firewall between all members, and check their addresses in the inventory."
	}
	return r, ctx.Err()
}

// tryPeerURLs returns the best answer, because a member needs only one of its peer URLs.
func tryPeerURLs(ctx context.Context, from conn.Reader, urls []string) portAnswer {
	answers := lists.MapParallel(urls, func(u string) portAnswer {
		answer := tryPort(ctx, from, u)
		if answer == portSilent { // the host may have been busy
			answer = tryPort(ctx, from, u)
		}
		return answer
	})
	for _, best := range []portAnswer{portOpen, portUntested, portClosed} {
		if slices.Contains(answers, best) {
			return best
		}
	}
	return cmp.Or(answers...)
}

func tryPort(ctx context.Context, from conn.Reader, u string) portAnswer {
	_, err := dialer(from.Dial).checkListening(ctx, u)
	switch {
	case err == nil:
		return portOpen
	case errors.Is(err, conn.ErrNoForwarding):
		return tryPortWithBash(ctx, from, u)
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, conn.ErrRefused):
		return portUntested
	case errors.Is(err, context.DeadlineExceeded):
		return portSilent
	}
	return parsePortFailure(err.Error())
}

// tryPortWithBash is for a host whose sshd prohibits forwarding. It sends no data.
func tryPortWithBash(ctx context.Context, from conn.Reader, u string) portAnswer {
	const exitTimedOut = 124
	addr, err := dialAddr(u)
	if err != nil {
		return portUntested
	}
	name, port, _ := net.SplitHostPort(addr) // dialAddr has joined them
	result, err := from.Query(ctx, conn.Command{
		Argv:       []string{"timeout", connectTimeout.String(), "bash", "-c", `exec 3<>"/dev/tcp/$1/$2"`, "bash", name, port},
		Unaffected: true,
	})
	switch {
	case err != nil:
		return portUntested
	case result.ExitCode == 0:
		return portOpen
	case result.ExitCode == exitTimedOut:
		return portSilent
	}
	return parsePortFailure(string(result.Stderr))
}

// parsePortFailure compares texts, because sshd and bash pass on only the text of the kernel's error.
func parsePortFailure(text string) portAnswer {
	for _, failure := range portFailures {
		if strings.Contains(strings.ToLower(text), string(failure)) {
			return failure
		}
	}
	return portUntested
}

// planPeerPorts only warns, because a port may be opened later, for example by the start of a container.
func planPeerPorts(p engine.Planning, _ struct{}, r peerPortsResults) (engine.Planned, peerPortsResults) {
	planned := engine.Planned{Summary: "no sign of a blocked peer port"}
	switch {
	case !p.Observed:
		planned.Summary = "whether a peer port is blocked"
	case r.Problem != "":
		planned.Summary = "a peer port is blocked"
		planned.Warnings = []engine.Diagnostic{{Summary: "A peer port is blocked, so the cluster may not form", Detail: r.Problem}}
	case len(r.Untested) > 0:
		planned.Summary = "the peer ports cannot be tested from " + prose.List(r.Untested)
	}
	return planned, r
}
