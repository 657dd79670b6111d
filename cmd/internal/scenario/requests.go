package scenario

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// servers are web servers on loopback, one for each URL in the arguments of one call. So the type's own
// code makes the request and judges the answer.
type servers struct {
	in      *standIns
	running []*http.Server
	origins []string // pairs: how a server is addressed, and the real one
}

// redirect replaces the URLs in the arguments, except those of the sandbox's members.
func (s *servers) redirect(t *engine.Type, a *engine.Access) (err error) {
	a.Args, err = cty.Transform(a.Args, func(path cty.Path, v cty.Value) (cty.Value, error) {
		if len(path) == 0 || v.Type() != cty.String || !v.IsKnown() || v.IsNull() || !slices.ContainsFunc(t.Args, func(arg engine.Arg) bool {
			return arg.Kind == engine.URL && path[:1].Equals(cty.GetAttrPath(arg.Name))
		}) {
			return v, nil
		}
		plain, marks := v.Unmark()
		u, err := url.Parse(plain.AsString())
		if err != nil || s.isMember(u, a.Cluster) { // no request can be made of the first
			return v, nil
		}
		if u.Host, err = s.start(u); err != nil {
			return v, err
		}
		u.Scheme = "http"
		return cty.StringVal(u.String()).WithMarks(marks), nil
	})
	return err
}

// isMember reports whether etcd in the sandbox answers a URL. Other ports of its hosts have stand-ins.
func (s *servers) isMember(u *url.URL, c engine.Cluster) bool {
	origin := u.Scheme + "://" + u.Host
	return slices.Contains(c.Endpoints, origin) && net.ParseIP(u.Hostname()).IsLoopback() ||
		slices.ContainsFunc(s.in.hosts, func(h sandbox.Host) bool { return origin == h.ClientURL() || origin == h.PeerURL() })
}

// start starts the stand-in for the server of a URL, and returns its address.
func (s *servers) start(u *url.URL) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	origin, address := u.Scheme+"://"+u.Host, l.Addr().String()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.in.serve(w, r, origin) })}
	go func() { _ = server.Serve(l) }() // until close
	s.running, s.origins = append(s.running, server), append(s.origins, "http://"+address, origin, address, u.Host)
	return address, nil
}

func (s *servers) close() {
	for _, server := range s.running {
		_ = server.Close() // the task has its answer
	}
}

// restoreURLs returns the error with the URLs that the playbook has.
func (s *servers) restoreURLs(err error) error {
	if err == nil || len(s.origins) == 0 {
		return err
	}
	return rewordedError{strings.NewReplacer(s.origins...).Replace(err.Error()), err}
}

type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }

// mostRecorded is how many bytes of a request's body are recorded.
const mostRecorded = 64 << 10

// automaticHeaders are those that Go's client adds by itself.
var automaticHeaders = []string{"Accept-Encoding", "Connection", "Content-Length", "User-Agent"}

// serve answers a request that is meant for the server at origin.
func (in *standIns) serve(w http.ResponseWriter, r *http.Request, origin string) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, mostRecorded)) // what has arrived is recorded
	call := Call{Line: r.Method + " " + origin + r.RequestURI + " " + string(body)}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if !slices.Contains(automaticHeaders, name) {
			call.Details = append(call.Details, name+": "+maskByName(name, strings.Join(r.Header[name], ", ")))
		}
	}
	rule, err := in.answer(call)
	status := cmp.Or(rule.Code, http.StatusOK)
	if err == nil && status < http.StatusOK {
		err = fmt.Errorf("the stub %s answers a request with %d, which is not an HTTP status", rule.Pattern, status)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, rule.Text) // the task reports an answer that is cut short
}
