package network

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http/httpproxy"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// request is the arguments of http, with what their files and variables contain.
type request struct {
	httpArgs
	header  http.Header
	tls     *tls.Config // nil means the defaults
	secrets []string    // which a server may repeat in its answer
}

func newRequest(a httpArgs) (*request, error) {
	r := &request{httpArgs: a, header: http.Header{"User-Agent": {"etcdplay"}}, secrets: secret.Find(a.URL)}
	if body := strings.TrimSpace(plans.ValueOr(a.Body, "")); json.Valid([]byte(body)) && strings.ContainsAny(body[:1], "{[") {
		r.header.Set("Content-Type", "application/json")
	}
	for name, value := range a.Headers {
		r.header.Set(name, value)
		if secret.IsName(name) {
			r.secrets = append(r.secrets, value[strings.LastIndex(value, " ")+1:]) // without Bearer
		}
	}
	token, err := readToken(a)
	switch {
	case err != nil:
		return nil, err
	case a.TokenHeader != "":
		r.header.Set(a.TokenHeader, token)
	case token != "":
		r.header.Set("Authorization", "Bearer "+token)
	}
	r.secrets = append(r.secrets, token)
	r.tls, err = etcdclient.ClientTLS(engine.TLS{CAFile: a.CAFile, CertFile: a.CertFile, KeyFile: a.KeyFile})
	return r, err
}

// readToken returns "" if the task has none.
func readToken(a httpArgs) (string, error) {
	var token, source string
	switch {
	case a.TokenEnv != "":
		token, source = os.Getenv(a.TokenEnv), "the environment variable "+a.TokenEnv+" (token_env)"
	case a.TokenFile != "":
		text, err := credential.Read("token_file", a.TokenFile)
		if err != nil {
			return "", fmt.Errorf("the token cannot be read: %w", err)
		}
		token, source = string(text), "the file "+a.TokenFile+" (token_file)"
	default:
		return "", nil
	}
	if token = strings.TrimSpace(token); token == "" || !httpguts.ValidHeaderFieldValue(token) {
		return "", fmt.Errorf("%s must contain the token, on one line", source)
	}
	return token, nil
}

// send sends the request once, from the host. The error is definite unless the answer was lost. It names
// only the server, since the rest of a URL may be a secret.
func (r *request) send(ctx context.Context, from conn.Reader) (httpResults, error) {
	limit := plans.DurationOr(r.AnswerWithin, 30*time.Second)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s (answer_within)", limit))
	defer cancel()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, r.method(), r.URL, strings.NewReader(plans.ValueOr(r.Body, "")))
	if err != nil {
		return httpResults{}, engine.Definite(withoutURL(err))
	}
	req.Header, req.Host = r.header, cmp.Or(r.header.Get("Host"), req.Host)
	what := "the request to " + req.URL.Host
	resp, err := r.clientAt(from).Do(req)
	switch err = withoutURL(err); {
	case err == nil:
	case !connected.Load() || isTLSAlert(err):
		return httpResults{}, engine.Definite(fmt.Errorf("%s was not sent: %w%s", what, err, adviseOnTLS(err)))
	default:
		return httpResults{}, fmt.Errorf("%s got no answer: %w", what, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, conn.MaxOutput))
	answer := httpResults{StatusCode: resp.StatusCode, Body: r.removeSecrets(strings.ToValidUTF8(string(body), "\uFFFD"))}
	if !r.accepts(resp.StatusCode) && r.Sensitive {
		answer.Body = "" // the error would quote it
	}
	if !r.accepts(resp.StatusCode) && isOfGateway(resp.StatusCode) {
		return answer, engine.WithAnswer(fmt.Errorf("%s %s, which comes from a gateway that may have passed it on", what, describeRefusal(answer)), answer)
	}
	if !r.accepts(resp.StatusCode) {
		return answer, engine.Definite(engine.WithAnswer(fmt.Errorf("%s %s", what, describeRefusal(answer)), answer))
	}
	if err != nil {
		return answer, fmt.Errorf("%s got only a part of its answer: %w", what, err)
	}
	return answer, nil
}

// isOfGateway reports whether a status says that the answer of the server behind a gateway was lost. Those from 520 on are
// in no standard, and proxies use them for that.
func isOfGateway(status int) bool {
	return status == http.StatusBadGateway || status == http.StatusGatewayTimeout || status >= 520
}

// checkProxy refuses another Host for plain HTTP through a proxy. net/http would make it the target, and a proxy that is
// given the right target replaces the header.
func (a httpArgs) checkProxy(from conn.Reader) error {
	u, err := url.Parse(a.URL)
	if err != nil || u.Scheme != "http" || !isHere(from) {
		return nil
	}
	proxy, _ := httpproxy.FromEnvironment().ProxyFunc()(u) // sending reports it
	for name, value := range a.Headers {
		if proxy != nil && strings.HasPrefix(proxy.Scheme, "http") && strings.EqualFold(name, "Host") && value != "" && !strings.EqualFold(value, u.Host) {
			return fmt.Errorf("the proxy in HTTP_PROXY would send the request to the machine in the header Host, and not to %s; "+
				"add that name to NO_PROXY, use https, or send it from a host with the argument on", u.Hostname())
		}
	}
	return nil
}

func isHere(from conn.Reader) bool { return from == nil || from.Name() == "localhost" }

// clientAt returns a client that connects from the host. It uses each connection once, so that net/http
// never repeats a request by itself.
func (r *request) clientAt(from conn.Reader) *http.Client {
	t := &http.Transport{
		TLSClientConfig: r.tls, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, from, addr) },
	}
	if isHere(from) {
		t.Proxy = http.ProxyFromEnvironment
	}
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// dial connects from a host, or from this machine if there is none.
func dial(ctx context.Context, from conn.Reader, addr string) (net.Conn, error) {
	if from == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return from.Dial(ctx, addr)
}

func (r *request) accepts(status int) bool {
	return slices.Contains(r.SuccessCodes, status) || r.SuccessCodes == nil && status/100 == 2
}

// removeSecrets leaves those of fewer than four bytes, which occur in ordinary text.
func (r *request) removeSecrets(text string) string {
	for _, s := range r.secrets {
		if len(s) >= 4 {
			text = strings.ReplaceAll(text, s, secret.Masked)
		}
	}
	return text
}

// describeRefusal quotes a body only as a whole: a part of a secret would not be recognized and removed.
func describeRefusal(answer httpResults) string {
	text := strings.TrimSpace(fmt.Sprintf("was answered with %d %s", answer.StatusCode, http.StatusText(answer.StatusCode)))
	switch body := strings.TrimSpace(answer.Body); {
	case answer.StatusCode/100 == 3:
		return text + "; redirects are not followed, so correct url, or add the status to success_codes"
	case body != "" && len(body) <= longestBody && !strings.Contains(body, "\n"):
		return text + ": " + body
	}
	return text
}

func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// isTLSAlert reports whether the server has refused the handshake. With TLS 1.3, the client learns that
// only when it reads the answer.
func isTLSAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

func adviseOnTLS(err error) string {
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "; check the name in url, and set ca_file to the server's CA certificate"
	case isTLSAlert(err):
		return "; check cert_file and key_file"
	}
	return ""
}
