package network

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// HTTP sends a request.
func HTTP() *engine.Type {
	return engine.Define(engine.Spec[httpArgs, httpState, httpResults]{
		Name: "http",
		Doc: "Sends an HTTP request, or waits for an answer. A request counts as a change, whatever its method is, so a plan " +
			"never sends it. With read_only it counts as a read; with a retry block as well, the run waits for the expected " +
			"answer. A rehearsal skips it, unless in_rehearsal is set. Redirects are not followed. From this machine, " +
			"HTTP_PROXY, HTTPS_PROXY and NO_PROXY apply; with on, the connection comes from that host.",
		Example: `task "http" "drain" {
  url        = "https://lb.example.com/pools/etcd/node1"
  method     = "PUT"
  body       = jsonencode({ state = "drain" })
  token_env  = "LB_TOKEN"
  repeatable = true
}

task "http" "drained" {
  url       = "https://lb.example.com/pools/etcd/node1"
  token_env = "LB_TOKEN"
  read_only = true

  retry {
    attempts = 30
    interval = "2s"
    until    = jsondecode(self.body).connections == 0
  }
}`,
		Effect: engine.Change, Where: engine.Either, Retryable: true, Timeout: longestWait, Opaque: true, KeepsMembers: true,
		Usual:    engine.Usual{Seconds: 0.1, Unsure: true},
		EffectOf: effectOfHTTP, Check: checkHTTP, Observe: observeHTTP, Plan: planHTTP, Precheck: precheckHTTP, Apply: applyHTTP, Settle: settleHTTP,
		ReachOf: func(a httpArgs) engine.Reach {
			return engine.Reach{Does: "sends a request", Asked: a.InRehearsal, Replaceable: true}
		},
		SensitiveOf: sensitiveOfHTTP,
		AnswerOf:    func(httpArgs) []string { return []string{"status_code", "body"} },
		Report:      func(_ httpArgs, s httpState) httpResults { return s.Answer },
	})
}

type httpArgs struct {
	URL          string            `play:"url,required,url" doc:"The URL. If it is sensitive, it is neither shown nor recorded."`
	Method       *string           `play:"method,nosecret" enum:"GET HEAD POST PUT PATCH DELETE OPTIONS" doc:"The method." default:"POST with a body, else GET"`
	Headers      map[string]string `play:"headers" doc:"Headers of the request. Take a secret from a sensitive variable, token_env or token_file."`
	Body         *string           `play:"body" doc:"The body. If it is a JSON object or array, Content-Type is application/json, unless headers has another." default:"none"`
	SuccessCodes []int             `play:"success_codes" doc:"The status codes that count as success." default:"200 to 299"`
	ReadOnly     bool              `play:"read_only" doc:"The request changes nothing, so it is also sent in a plan." default:"false"`
	Repeatable   *bool             `play:"repeatable" doc:"Whether sending it twice does no harm. If true, and its answer was lost, a retry block or a resume sends it again without asking. If false, that needs a typed confirmation, which --yes does not give." default:"a resume asks, and --yes answers"`
	Sensitive    bool              `play:"sensitive" doc:"Whether the body of the answer is sensitive, and so is neither shown nor recorded." default:"false"`
	IgnoreErrors bool              `play:"ignore_errors" doc:"If the request cannot be sent or is refused, warn and continue. The task then has the status failed. A lost answer to a change still stops the run." default:"false"`
	Volatile     bool              `play:"volatile" doc:"With read_only: the answer varies. A plan does not send the request, and treats its results as unknown." default:"false"`
	InRehearsal  bool              `play:"in_rehearsal" doc:"Also send it in a rehearsal and in reproduce." default:"false"`
	AnswerWithin *string           `play:"answer_within,duration" doc:"How long one attempt may take." default:"30s"`

	TokenEnv    string `play:"token_env,nosecret" doc:"An environment variable of this machine that has a token. The token is neither shown nor recorded."`
	TokenFile   string `play:"token_file,nosecret" doc:"A file on this machine that has the token."`
	TokenHeader string `play:"token_header,nosecret" doc:"The header whose whole value is the token." default:"Authorization, with Bearer before the token"`

	CAFile   string `play:"ca_file,nosecret" doc:"A file on this machine with the CA certificates used to verify the server's certificate." default:"the system CA certificates"`
	CertFile string `play:"cert_file,nosecret" doc:"A file on this machine with the client's certificate."`
	KeyFile  string `play:"key_file,nosecret" doc:"A file on this machine with its key."`
}

type httpResults struct {
	StatusCode int    `play:"status_code" doc:"The status code of the answer."`
	Body       string `play:"body" doc:"The first MiB of the answer, as text. Unless it is sensitive, the run journal records it, without the secrets of the request."`
}

type httpState struct {
	Answer httpResults `json:"-"` // of a read
}

func (a httpArgs) method() string {
	if a.Body != nil {
		return plans.ValueOr(a.Method, http.MethodPost)
	}
	return plans.ValueOr(a.Method, http.MethodGet)
}

func effectOfHTTP(a httpArgs) engine.Effect {
	if a.ReadOnly {
		return engine.Read
	}
	return engine.Change
}

func sensitiveOfHTTP(a httpArgs) []string {
	if a.Sensitive {
		return []string{"body"}
	}
	return nil
}

func checkHTTP(a httpArgs) error {
	wrong := func(arg, format string, args ...any) error {
		return &engine.ArgError{Arg: arg, Text: fmt.Sprintf(format, args...)}
	}
	switch {
	case a.ReadOnly && slices.Contains([]string{http.MethodPut, http.MethodPatch, http.MethodDelete}, a.method()):
		return wrong("read_only", "%s changes something, and a plan would send it. Remove read_only.", a.method())
	case a.Volatile && !a.ReadOnly:
		return wrong("volatile", "A plan never knows the answer to a change. Set read_only = true, or remove volatile.")
	case a.SuccessCodes != nil && (len(a.SuccessCodes) == 0 || slices.Min(a.SuccessCodes) < 200 || slices.Max(a.SuccessCodes) > 599):
		return wrong("success_codes", "List status codes from 200 to 599, such as [200, 404].")
	case a.TokenEnv != "" && a.TokenFile != "":
		return wrong("token_file", "Set either token_env or token_file, not both.")
	case a.TokenHeader != "" && a.TokenEnv+a.TokenFile == "":
		return wrong("token_header", "There is no token for this header. Set token_env or token_file.")
	case a.TokenHeader != "" && !httpguts.ValidHeaderFieldName(a.TokenHeader):
		return wrong("token_header", "Write only the name of the header, such as \"X-Api-Key\".")
	case (a.CertFile == "") != (a.KeyFile == ""):
		return wrong("cert_file", "Set both cert_file and key_file, or neither.")
	case a.CAFile+a.CertFile != "" && !strings.HasPrefix(strings.ToLower(a.URL), "https:"):
		return wrong("url", "Certificates are only used with https. Correct the URL, or remove them.")
	}
	for name, value := range a.Headers {
		if !httpguts.ValidHeaderFieldName(name) {
			return wrong("headers", "A name in headers is not valid. Write each header as \"Name\" = \"value\", without a colon or a space in the name.")
		}
		if !httpguts.ValidHeaderFieldValue(value) {
			return wrong("headers", "The header %s has a line break or a control character. Remove it, for example with trimspace().", name)
		}
	}
	return nil
}

func observeHTTP(ctx context.Context, l engine.Look, a httpArgs) (s httpState, err error) {
	if err := a.checkProxy(l.Host); err != nil || !a.ReadOnly {
		return s, err
	}
	if a.Volatile && l.Began.IsZero() { // in a plan
		return s, engine.ErrImagined
	}
	r, err := newRequest(a)
	if err != nil {
		return s, err
	}
	if s.Answer, err = r.send(ctx, l.Host); err != nil {
		return s, engine.Tag(err, engine.ErrNotYet)
	}
	return s, nil
}

// longestBody is how many bytes of a body a plan shows.
const longestBody = 500

func planHTTP(p engine.Planning, a httpArgs, s httpState) (engine.Planned, httpResults) {
	method, target := a.method(), secret.Mask(a.URL)
	if p.Unknown["method"] {
		method = plans.KnownLater
	} else if p.Unknown["body"] {
		method = plans.ValueOr(a.Method, http.MethodPost)
	}
	if p.Sensitive["url"] {
		target = secret.Masked
	} else if p.Unknown["url"] {
		target = plans.KnownLater
	}
	planned := engine.Planned{Needed: !a.ReadOnly, Summary: method + " " + target}
	if a.Body != nil {
		body := secret.Mask(*a.Body)
		if p.Sensitive["body"] {
			body = secret.Masked
		} else if len(body) > longestBody || strings.ContainsAny(body, "\r\n") {
			body = fmt.Sprintf("%d bytes", len(*a.Body))
		}
		planned.Details = []engine.Detail{{Name: "body", Value: body}}
	}
	if planned.Needed {
		planned.Action.Do = "send"
	}
	if planned.Needed || !p.Observed {
		planned.Unknown = []string{"status_code", "body"}
	}
	return planned, s.Answer
}

// precheckHTTP has the plan find a token or a certificate that cannot be read, and a host that may not connect.
func precheckHTTP(ctx context.Context, l engine.Look, a httpArgs, _ *world.World) error {
	if (a.CertFile == "") != (a.KeyFile == "") { // the other one is not known yet
		a.CertFile, a.KeyFile = "", ""
	}
	if _, err := newRequest(a); err != nil {
		return err
	}
	return route.CheckForwarding(ctx, l, a.URL)
}

func applyHTTP(ctx context.Context, h engine.Hands, a httpArgs, _ httpState) (httpResults, error) {
	r, err := newRequest(a)
	if err != nil {
		return httpResults{}, engine.Definite(err)
	}
	return r.send(ctx, h.Look.Host)
}

func settleHTTP(_ context.Context, _ engine.Look, a httpArgs, _ httpState) (engine.Settlement, httpResults, error) {
	if plans.ValueOr(a.Repeatable, false) {
		return engine.Partial, httpResults{}, nil
	}
	return "", httpResults{}, fmt.Errorf("%w; if sending the request twice does no harm, set repeatable = true", engine.ErrBlind)
}
