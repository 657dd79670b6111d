package network_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/network"
)

type values = map[string]cty.Value

var str = cty.StringVal

// balancer is a server that notes every request but those for /state.
type balancer struct {
	mu   sync.Mutex
	seen []string
}

func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a test would miss it
	line := strings.Join(strings.Fields(fmt.Sprint(r.Method, " ", r.URL.Path, " ", r.Header.Get("Content-Type"), " ",
		r.Header.Get("Authorization"), " ", r.Header.Get("X-Api-Key"), " ", string(body))), " ")
	if r.URL.Path != "/state" {
		b.mu.Lock()
		b.seen = append(b.seen, line)
		b.mu.Unlock()
	}
	switch r.URL.Path {
	case "/lost":
		panic(http.ErrAbortHandler)
	case "/502", "/503", "/504":
		w.WriteHeader(500 + int(r.URL.Path[3]-'0'))
	case "/slow":
		<-r.Context().Done()
	case "/moved":
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	case "/refused":
		http.Error(w, line, http.StatusForbidden)
	default:
		fmt.Fprint(w, "fine")
	}
}

func (b *balancer) requests(testing.TB) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.seen, "\n")
}

func startBalancer(t *testing.T) (b *balancer, url string) {
	b = &balancer{}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	return b, server.URL
}

// closedPort returns an address that this test has listened at.
func closedPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func send(t *testing.T, args values) (cty.Value, error) {
	return network.HTTP().Apply(t.Context(), engine.Hands{}, enginetest.Args(network.HTTP(), args), engine.State{})
}

func TestHTTPLaws(t *testing.T) {
	b, url := startBalancer(t)
	for name, args := range map[string]values{
		"GET is a change": {"url": str(url + "/drain")},
		"repeatable":      {"url": str(url + "/drain"), "body": str("a"), "repeatable": cty.True},
		"read":            {"url": str(url + "/state"), "read_only": cty.True},
	} {
		t.Run(name, func(t *testing.T) {
			enginetest.Run(t, network.HTTP(), enginetest.Case{Args: args, Fingerprint: b.requests, AlwaysNeeded: true, Blind: true})
		})
	}
}

func TestHTTPRequests(t *testing.T) {
	t.Setenv("LB_TOKEN", "Zq9Zq9\n")
	bearer := cty.MapVal(values{"authorization": str("Bearer Zq9Zq9")})
	for name, test := range map[string]struct {
		path      string
		args      values
		sent, err string
		isLost    bool
	}{
		"JSON":             {"/a", values{"body": str(`{"a":1}`)}, `POST /a application/json {"a":1}`, "", false},
		"text":             {"/a", values{"body": str("1"), "method": str("PUT")}, "PUT /a 1", "", false},
		"token":            {"/refused", values{"token_env": str("LB_TOKEN")}, "GET /refused Bearer Zq9Zq9", "403 Forbidden: GET /refused Bearer (sensitive)", false},
		"token's header":   {"/a", values{"token_env": str("LB_TOKEN"), "token_header": str("X-Api-Key")}, "GET /a Zq9Zq9", "", false},
		"secret header":    {"/refused?token=Zq9Zq9", values{"headers": bearer}, "GET /refused Bearer Zq9Zq9", "Bearer (sensitive)", false},
		"no token":         {"/a", values{"token_env": str("NO_SUCH_TOKEN")}, "", "NO_SUCH_TOKEN (token_env) must contain the token", false},
		"expected refusal": {"/refused", values{"success_codes": cty.ListVal([]cty.Value{cty.NumberIntVal(403)})}, "GET /refused", "", false},
		"redirect":         {"/moved", values{}, "GET /moved", "redirects are not followed", false},
		"lost":             {"/lost?Zq9", values{}, "GET /lost", "got no answer", true},
		"bad gateway":      {"/502", values{}, "GET /502", "may have passed it on", true},
		"unavailable":      {"/503", values{}, "GET /503", "503 Service Unavailable", false},
		"gateway timeout":  {"/504", values{}, "GET /504", "may have passed it on", true},
		"slow":             {"/slow", values{"answer_within": str("500ms")}, "GET /slow", "no answer within 500ms", true},
	} {
		t.Run(name, func(t *testing.T) {
			b, url := startBalancer(t)
			test.args["url"] = str(url + test.path)
			_, err := send(t, test.args)
			if got := b.requests(t); got != test.sent {
				t.Errorf("the server got %q, want %q", got, test.sent)
			}
			if err == nil && test.err == "" {
				return
			}
			if text := fmt.Sprint(err); test.err == "" || !strings.Contains(text, test.err) || strings.Contains(text, "Zq9") || errors.Is(err, engine.ErrDefinite) == test.isLost {
				t.Errorf("got %v (definite: %t), want %q", err, errors.Is(err, engine.ErrDefinite), test.err)
			}
		})
	}
}

// TestHostThroughProxy sends nothing.
func TestHostThroughProxy(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://"+closedPort(t))
	t.Setenv("NO_PROXY", "direct.invalid")
	for url, want := range map[string]bool{"http://node.invalid": true, "https://node.invalid": false, "http://direct.invalid": false, "http://service.invalid": false} {
		args := values{"url": str(url), "headers": cty.MapVal(values{"host": str("service.invalid")})}
		if _, err := network.HTTP().Observe(t.Context(), engine.Look{}, enginetest.Args(network.HTTP(), args)); (err != nil) != want {
			t.Errorf("%s: got %v, want a refusal: %t", url, err, want)
		}
	}
}

func TestHTTPNotSent(t *testing.T) {
	args := values{"url": str("http://" + closedPort(t) + "/Zq9")}
	if _, err := send(t, args); !errors.Is(err, engine.ErrDefinite) || strings.Contains(err.Error(), "Zq9") {
		t.Errorf("got %v, want a definite error without the path", err)
	}
	args["read_only"] = cty.True
	if _, err := network.HTTP().Observe(t.Context(), engine.Look{}, enginetest.Args(network.HTTP(), args)); !errors.Is(err, engine.ErrNotYet) {
		t.Errorf("a read: got %v, want ErrNotYet", err)
	}
}

func TestHTTPOverTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(&balancer{})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	write := func(name, kind string, der []byte) cty.Value {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return str(path)
	}
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	args := values{"url": str(server.URL)}
	if _, err := send(t, args); !errors.Is(err, engine.ErrDefinite) || !strings.Contains(err.Error(), "ca_file") {
		t.Errorf("unknown authority: got %v", err)
	}
	args["ca_file"] = write("ca.pem", "CERTIFICATE", server.Certificate().Raw)
	if _, err := send(t, args); err == nil {
		t.Error("the server has answered a client without a certificate")
	}
	args["cert_file"], args["key_file"] = args["ca_file"], write("key.pem", "PRIVATE KEY", key)
	if r, err := send(t, args); err != nil || r.GetAttr("body").AsString() != "fine" {
		t.Errorf("got %#v, %v", r, err)
	}
}

func TestHTTPPlanHidesSecrets(t *testing.T) {
	args := values{"url": str("https://lb/Zq9").Mark(engine.Sensitive), "body": str("Zq9").Mark(engine.Sensitive)}
	planned, _ := network.HTTP().Plan(engine.Planning{World: &world.World{}}, enginetest.Args(network.HTTP(), args), engine.State{})
	if text := fmt.Sprint(planned); planned.Summary != "POST (sensitive)" || strings.Contains(text, "Zq9") {
		t.Errorf("got %s", text)
	}
}

func TestChecks(t *testing.T) {
	url := str("http://lb/")
	for _, test := range []struct {
		typ  *engine.Type
		args values
		want string
	}{
		{network.HTTP(), values{"url": url, "method": str("DELETE"), "read_only": cty.True}, "read_only"},
		{network.HTTP(), values{"url": url, "success_codes": cty.ListValEmpty(cty.Number)}, "success_codes"},
		{network.HTTP(), values{"url": url, "token_env": str("A"), "token_file": str("a")}, "token_file"},
		{network.HTTP(), values{"url": url, "token_header": str("A")}, "token_header"},
		{network.HTTP(), values{"url": url, "cert_file": str("a")}, "cert_file"},
		{network.HTTP(), values{"url": url, "ca_file": str("a")}, "url"},
		{network.HTTP(), values{"url": url, "headers": cty.MapVal(values{"A: b": str("c")})}, "headers"},
		{network.HTTP(), values{"url": url, "headers": cty.MapVal(values{"A": str("c\n")})}, "headers"},
		{network.Wait(), values{}, "duration"},
		{network.Wait(), values{"address": str("http://db:1")}, "address"},
		{network.Wait(), values{"address": str("db:99999")}, "address"},
	} {
		if wrong, ok := errors.AsType[*engine.ArgError](test.typ.Check(enginetest.Args(test.typ, test.args))); !ok || wrong.Arg != test.want {
			t.Errorf("%s %#v: got %v, want an error about %s", test.typ.Name, test.args, wrong, test.want)
		}
	}
}

func TestWait(t *testing.T) {
	b, url := startBalancer(t)
	for _, args := range []values{{"duration": str("1ms")}, {"address": str(strings.TrimPrefix(url, "http://"))}} {
		enginetest.Run(t, network.Wait(), enginetest.Case{Args: args, Fingerprint: b.requests, Began: time.Now()})
	}
	wait := func(l engine.Look, args values) error {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		l.Say = func(string, ...any) {}
		_, err := network.Wait().Observe(ctx, l, enginetest.Args(network.Wait(), args))
		return err
	}
	run, closed := engine.Look{Began: time.Now()}, values{"address": str(closedPort(t))}
	if err := wait(engine.Look{}, closed); !errors.Is(err, engine.ErrImagined) {
		t.Errorf("in a plan: got %v", err)
	}
	if err := wait(run, closed); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "accepts no connection") {
		t.Errorf("closed port: got %v", err)
	}
	if err := wait(run, values{"duration": str("1h")}); err == nil || !strings.Contains(err.Error(), "set a longer timeout") {
		t.Errorf("too long: got %v", err)
	}
}
