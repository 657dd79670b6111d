package notify

import (
	"encoding/json"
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

	"github.com/etcdplay/etcdplay/engine"
)

// server is a web server on loopback, with what it was sent.
type server struct {
	*httptest.Server
	mu     sync.Mutex
	bodies []string
	kinds  []string
}

// serve starts a server that answers the n-th request, from 0, with what answer does.
func serve(t *testing.T, answer func(n int, w http.ResponseWriter, r *http.Request)) *server {
	s := &server{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		n := len(s.bodies)
		s.bodies, s.kinds = append(s.bodies, string(body)), append(s.kinds, r.Method+" "+r.Header.Get("Content-Type"))
		s.mu.Unlock()
		answer(n, w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

func accept(int, http.ResponseWriter, *http.Request) {}

// received returns what the server was sent, after all requests have ended.
func (s *server) received() []string {
	s.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bodies
}

// patient and impatient are usual with shorter pauses. An impatient sender is for servers that
// never answer.
var (
	patient   = limits{attempt: 30 * time.Second, pauses: []time.Duration{time.Millisecond, time.Millisecond}, told: time.Second}
	impatient = limits{attempt: 300 * time.Millisecond, pauses: patient.pauses}
)

// send sends m as n says, and returns why it was not delivered.
func send(t *testing.T, l limits, n engine.Notice, m Message) string {
	t.Helper()
	n.Name = "ops"
	if n.On == nil {
		n.On = []string{"failure"}
	}
	if n.Template == "" {
		n.Template = "json"
	}
	clean := strings.NewReplacer("hunter2", "(sensitive)").Replace
	s, problems := New([]engine.Notice{n}, os.Getenv, clean)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s.limits = l
	s.Send(m)
	var texts []string
	for _, err := range s.Wait() {
		texts = append(texts, err.Error())
	}
	return strings.Join(texts, "\n")
}

var failure = Message{
	Event: "failure", Run: "R1", Playbook: "backup", Cluster: "demo", Machine: "ops1", User: "anna", Status: "failed",
	Task: "task.store", Host: "nas", Error: "disk <full>, password hunter2", Next: "etcdplay resume R1",
	Record: `{"type":"summary","status":"failed","seconds":1.5,"@message":"with hunter2"}`,
}

// TestTemplates checks what is sent.
func TestTemplates(t *testing.T) {
	own := filepath.Join(t.TempDir(), "own.tmpl")
	if err := os.WriteFile(own, []byte("{{if ne .status \"ok\"}}{\"summary\": {{json .error}}, \"run\": \"{{.run}}\"}{{end}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := serve(t, accept)
	for _, template := range []string{"json", "slack", own} {
		if text := send(t, patient, engine.Notice{URL: s.URL, Template: template}, failure); text != "" {
			t.Errorf("%s: got %s", template, text)
		}
	}
	send(t, patient, engine.Notice{URL: s.URL, Template: own, On: []string{"end"}}, Message{Event: "end", Status: "ok"})
	send(t, patient, engine.Notice{URL: s.URL}, Message{Event: "end", Status: "ok"})
	bodies := s.received()
	if len(bodies) != 3 {
		t.Fatalf("got %d notices, want 3: %q", len(bodies), bodies)
	}
	var got map[string]any
	if err := json.Unmarshal([]byte(bodies[0]), &got); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]any{
		"type": "summary", "seconds": 1.5, "@message": "with (sensitive)", "event": "failure", "run": "R1", "cluster": "demo", "playbook": "backup",
		"machine": "ops1", "status": "failed", "host": "nas", "error": "disk <full>, password (sensitive)", "next": "etcdplay resume R1",
	} {
		if got[name] != want {
			t.Errorf("json: got %s = %v, want %v", name, got[name], want)
		}
	}
	const slack = `{"text":"etcdplay: backup on cluster demo has failed.\ntask.store on nas: disk &lt;full&gt;, password (sensitive)\nNext, on ops1: ` + "`etcdplay resume R1`" + `"}`
	if bodies[1] != slack {
		t.Errorf("slack: got\n%s\nwant\n%s", bodies[1], slack)
	}
	if want := `{"summary": "disk <full>, password (sensitive)", "run": "R1"}`; bodies[2] != want {
		t.Errorf("own template: got\n%s\nwant\n%s", bodies[2], want)
	}
	for _, kind := range s.kinds {
		if kind != "POST application/json" {
			t.Errorf("got %s", kind)
		}
	}
}

// TestDelivery sends notices to servers that do not take them. No reason has the URL.
func TestDelivery(t *testing.T) {
	other := serve(t, accept)
	redirect := func(to string, code int) func(int, http.ResponseWriter, *http.Request) {
		return func(_ int, w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/moved" {
				http.Redirect(w, r, to+"/moved", code)
			}
		}
	}
	for _, test := range []struct {
		name   string
		answer func(int, http.ResponseWriter, *http.Request)
		want   string
		calls  int // 0 is not checked: a late request may not arrive
	}{
		{"busy at first", func(n int, w http.ResponseWriter, _ *http.Request) {
			if n == 0 {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}, "", 2},
		{"busy for a second", busyForASecond(), "", 2},
		{"busy for ever", func(_ int, w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		}, "the server answered 429 Too Many Requests, and asks to wait for another 1s", 2},
		{"broken", func(_ int, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) }, "the server answered 500 Internal Server Error, 3 times", 3},
		{"refusing", func(_ int, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(403) }, "the server answered 403 Forbidden", 1},
		{"slow", func(_ int, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "no answer within 300ms, 3 times", 0},
		{"hanging up", func(int, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "the server closed the connection, 3 times", 3},
		{"moved to another server", redirect(other.URL, 307), "the server redirects to another address (307), which is not followed", 1},
		{"moved", redirect("", 308), "", 2},
		{"moved, for GET", redirect("", 302), "the server redirects to another address (302), which is not followed", 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s := serve(t, test.answer)
			limits := patient
			if test.name == "slow" {
				limits = impatient
			}
			got := send(t, limits, engine.Notice{URL: s.URL + "/T0/hook"}, failure)
			if test.want != "" {
				test.want = `notification to "ops": ` + test.want
			}
			if calls := len(s.received()); got != test.want || calls != test.calls && test.calls > 0 {
				t.Errorf("got %q after %d calls, want %q after %d", got, calls, test.want, test.calls)
			}
		})
	}
	t.Cleanup(func() {
		if got := other.received(); len(got) > 0 {
			t.Errorf("the other server got %q", got)
		}
	})
}

// busyForASecond answers like a server that allows one message a second, and has just had one.
func busyForASecond() func(int, http.ResponseWriter, *http.Request) {
	first := sync.OnceValue(time.Now)
	return func(_ int, w http.ResponseWriter, _ *http.Request) {
		if time.Since(first()) < time.Second {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}
}

func TestParseRetryAfter(t *testing.T) {
	now := time.Date(2027, 1, 1, 4, 0, 0, 5e8, time.UTC)
	for header, want := range map[string]time.Duration{
		"6": 6 * time.Second, "Fri, 01 Jan 2027 04:00:30 GMT": 30 * time.Second,
		"": 0, "-1": 0, "soon": 0, "99999999999999999999": 0, "Fri, 01 Jan 2027 03:00:00 GMT": 0,
	} {
		if got := parseRetryAfter(header, now); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
}

// TestGone sends notices where no server is, and where one does not speak TLS.
func TestGone(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free := l.Addr().String()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	plain := serve(t, accept)
	private := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(private.Close)
	private.Config.ErrorLog = log.New(io.Discard, "", 0)
	for url, want := range map[string]string{
		"http://" + free + "/hook":                                  "cannot connect to the server: connection refused, 3 times",
		strings.Replace(plain.URL, "http", "https", 1) + "/T0/hook": "the server does not speak TLS, 3 times",
		private.URL + "/T0/hook":                                    "the certificate of the server is signed by an unknown CA, 3 times",
	} {
		if got := send(t, patient, engine.Notice{URL: url}, failure); got != `notification to "ops": `+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestSendReturns holds that a server that never answers does not hold up a run.
func TestSendReturns(t *testing.T) {
	s := serve(t, func(_ int, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	sender, _ := New([]engine.Notice{{Name: "ops", URL: s.URL, On: []string{"question"}, Template: "json"}}, os.Getenv, strings.TrimSpace)
	sender.limits = impatient
	began := time.Now()
	sender.Send(Message{Event: "question"})
	if took := time.Since(began); took > impatient.attempt/2 {
		t.Errorf("Send took %s", took)
	}
	sender.Wait()
}

// TestNewFindsProblems checks what is reported before a run begins.
func TestNewFindsProblems(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	t.Setenv("HOOK", "hooks.example.com/T0")
	notices := []engine.Notice{
		{Name: "unset", URLEnv: "NO_SUCH_HOOK"},
		{Name: "scheme", URLEnv: "HOOK"},
		{Name: "missing", URLFile: filepath.Join(dir, "none")},
		{Name: "good", URLFile: write("url", "http://127.0.0.1:1/T0\n"), Template: "slack"},
		{Name: "syntax", URL: "http://127.0.0.1:1/T0", Template: write("syntax", "{{if}}")},
		{Name: "name", URL: "http://127.0.0.1:1/T0", Template: write("name", "{{.clustr}}")},
	}
	s, problems := New(notices, os.Getenv, strings.TrimSpace)
	var got []string
	for _, err := range problems {
		got = append(got, strings.ReplaceAll(err.Error(), dir, "DIR"))
	}
	want := []string{
		`notification to "unset": the variable NO_SUCH_HOOK is not set, or empty`,
		`notification to "scheme": the variable HOOK does not contain an http or https URL`,
		`notification to "missing": cannot read the URL: open DIR/none: no such file or directory`,
		`notification to "syntax": the template is invalid: template: DIR/syntax:1: missing value for if`,
		`notification to "name": the template fails: template: DIR/name:1:2: executing "DIR/name" at <.clustr>: map has no entry for key "clustr"`,
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if urls := s.URLs(); len(urls) != 1 || urls[0] != "http://127.0.0.1:1/T0" {
		t.Errorf("got URLs %q", urls)
	}
}
