// Package v2client surveys and changes a cluster over etcd's v2 API, which is plain HTTP. It knows what that API says and
// omits. It must not know task types, or whether a change is safe. Begin reading at New, and then Survey.
package v2client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// Limits of single requests. Reads have a short timeout, because a dead member must not
// delay the report about the others. A change has a little more than the 7 s after which a
// server with the default election timeout itself gives up.
const (
	ReadTimeout          = 3 * time.Second
	changeRequestTimeout = 8 * time.Second
	maxBody              = 1 << 20 // bytes
)

// Cluster is a task's way to the cluster: endpoints and credentials.
type Cluster struct {
	Look      engine.Look
	elections *etcdunit.Elections
	endpoints []string
	via       string
	binding   *binding.Binding
	transport *http.Transport
	user      string
	password  string
}

func New(l engine.Look, r Reach) (*Cluster, error) {
	a := &Cluster{Look: l, elections: etcdunit.ElectionsOf(l), endpoints: r.Endpoints, user: l.Cluster.Auth.Username}
	if len(a.endpoints) == 0 {
		a.endpoints = l.Cluster.Endpoints
	}
	if len(a.endpoints) == 0 {
		return nil, errors.New("there are no endpoints, neither in the task nor in the inventory's cluster block")
	}
	if r.Via != nil {
		if a.via = r.Via.Name; l.DialFrom == nil {
			return nil, fmt.Errorf("cannot reach the cluster via host %s: connections through hosts are not available here", a.via)
		}
	}
	tls, err := etcdclient.ClientTLS(l.Cluster.TLS)
	if err != nil {
		return nil, err
	}
	if a.password, err = credential.Password(l.Cluster.Auth); err != nil {
		return nil, err
	}
	a.binding = binding.ForJob(l, a.via, a.endpoints)
	a.transport = &http.Transport{
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return a.dial(ctx, addr) },
		TLSClientConfig:   tls,
		DialTLSContext:    etcdclient.DialWithHosts(l, a.dial),
		DisableKeepAlives: true, // no connection remains open after a request
	}
	return a, nil
}

func (a *Cluster) dial(ctx context.Context, addr string) (net.Conn, error) {
	if a.via != "" {
		return a.Look.DialFrom(ctx, a.via, addr)
	}
	return a.Look.Dial(ctx, addr)
}

// unsentError is the error of a request that was not sent, because there was no connection to the right cluster.
type unsentError struct{ err error }

func (e *unsentError) Error() string { return describeConnectError(e.err) }
func (e *unsentError) Unwrap() error { return e.err }

// refusalError is an answer of etcd with an HTTP status other than success.
type refusalError struct {
	status int
	text   string
}

func (e *refusalError) Error() string {
	switch {
	case e.status == http.StatusUnauthorized || e.status == http.StatusForbidden:
		return fmt.Sprintf("etcd refuses this user (HTTP %d): add an auth block to the inventory, with a user that has the permission", e.status)
	case e.text == "":
		return fmt.Sprintf("etcd answers HTTP %d", e.status)
	}
	return fmt.Sprintf("etcd answers HTTP %d: %s", e.status, e.text)
}

// request sends one request to one endpoint, so that what comes back is known to be
// said by that one. in, if not nil, goes as JSON; out, if not nil, takes the
// answer's. An answer that is no success is a *refusalError. An answer of another cluster is an error, and
// that cluster gets no change.
func (a *Cluster) request(ctx context.Context, method, endpoint, path string, in, out any) (http.Header, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	req, err := a.newRequest(ctx, method, endpoint, path, in)
	if err != nil {
		return nil, &unsentError{err}
	}
	client := http.Client{Transport: a.transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	if method != http.MethodGet {
		if client.Transport, err = a.openProved(req, endpoint); err != nil {
			return nil, &unsentError{etcdclient.ExplainTLS(err, a.Look.Cluster.TLS)}
		}
		connected.Store(true)
	}
	resp, err := client.Do(req)
	if err != nil {
		err = etcdclient.ExplainTLS(err, a.Look.Cluster.TLS)
		if !connected.Load() {
			return nil, &unsentError{err}
		}
		return nil, err
	}
	defer resp.Body.Close()
	if err := a.binding.Check(endpoint, binding.IDInHeader(resp.Header)); err != nil {
		return nil, err
	}
	if out == nil && resp.StatusCode < 300 {
		return resp.Header, nil // only the header is used; a list of keys may be long
	}
	raw, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= 300 {
		return resp.Header, a.explainRefusal(&refusalError{resp.StatusCode, refusalText(raw)})
	}
	if err := json.Unmarshal(raw, out); err != nil {
		return resp.Header, fmt.Errorf("the answer of %s%s is not an etcd response: %w", endpoint, path, err)
	}
	return resp.Header, nil
}

func (a *Cluster) newRequest(ctx context.Context, method, endpoint, path string, in any) (*http.Request, error) {
	var body io.Reader
	if in != nil {
		raw, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(raw)
	}
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(endpoint, "/")+path, body)
	if err != nil {
		return nil, err
	}
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if a.user != "" {
		req.SetBasicAuth(a.user, a.password)
	}
	return req, nil
}

// explainRefusal adds the remedy if etcd refused the login. Other refusals are returned
// unchanged.
func (a *Cluster) explainRefusal(r *refusalError) error {
	if r.status != http.StatusUnauthorized && r.status != http.StatusForbidden || a.user == "" {
		return r
	}
	return etcdclient.LoginRefused(a.Look.Cluster.Auth, a.password, fmt.Sprintf("HTTP %d: %s", r.status, r.text), r)
}

// refusalText is the message in the body of a refusal.
func refusalText(raw []byte) string {
	var m struct{ Message, Cause string }
	if json.Unmarshal(raw, &m) != nil || m.Message == "" {
		text, _, _ := strings.Cut(strings.TrimSpace(string(raw)), "\n")
		return text[:min(len(text), 200)]
	}
	if m.Cause != "" {
		return m.Message + " (" + m.Cause + ")"
	}
	return m.Message
}

// describeConnectError is the cause of a missing answer, in a few words.
func describeConnectError(err error) string {
	if connect.IsHostUnreachable(err) {
		return err.Error() // with the address of the host's SSH server
	}
	var sys syscall.Errno
	var op *net.OpError
	switch {
	case isTimeout(err):
		return "does not answer"
	case errors.As(err, &sys):
		return sys.Error()
	case errors.As(err, &op) && op.Timeout():
		return "does not answer"
	}
	return err.Error()
}

// isTimeout reports whether err is a timeout, which is a weaker sign against a member
// than a refused connection.
func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// Reach is the arguments that say how the cluster is reached. Every type that speaks
// to etcd takes them.
type Reach struct {
	Endpoints []string        `play:"endpoints,url" default:"cluster.endpoints" doc:"Client URLs of the cluster. One reachable endpoint is enough."`
	API       *int            `play:"api" default:"2" doc:"The version of etcd's API; has to be 2. The types for the v3 API are etcd_*."`
	Via       *etcdclient.Via `play:"via" default:"as in the inventory" doc:"The host from which the endpoints are reached."`
}

func (r Reach) Check() error {
	if r.API != nil && *r.API != 2 {
		return &engine.ArgError{Arg: "api", Text: fmt.Sprintf("This task type uses the v2 API, not v%d. For the v3 API, use the etcd_* types.", *r.API)}
	}
	return nil
}

// Route returns the arguments from a struct that embeds them.
func (r Reach) Route() Reach { return r }
