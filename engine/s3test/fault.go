package s3test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Fault is what goes wrong with requests. An answer with Status does not reach the storage. The
// others concern the body: that of the answer to a GET, else that of the request.
type Fault struct {
	Requests string // a regular expression for METHOD URI, such as "^PUT .*partNumber=2"; "" means all
	Header   string // only requests with a header whose name begins so, such as X-Amz-Checksum
	Skip     int    // that many are answered properly first
	Times    int    // that many then have the fault; 0 means all

	Status     int    // the answer, such as 503
	Code       string // in that answer, such as SlowDown; "" for the page of a web server
	RetryAfter string // in that answer

	Replace [2]string // a text in the answer to a GET, and what it is replaced by

	Break  int64 // closes the connection after that many bytes, if not 0
	Change int64 // inverts that byte, which counts from 1
	Rate   int64 // bytes a second, if not 0

	healed chan struct{}
}

// Full is the answer of a storage without space.
func Full() Fault {
	return Fault{Requests: "^(PUT|POST)", Status: http.StatusInsufficientStorage, Code: "InsufficientStorage"}
}

// Fail lets requests fail from now on, in addition to earlier faults.
func (s *Server) Fail(f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.healed = s.healed
	s.faults = append(s.faults, &f)
}

// Heal ends all faults.
func (s *Server) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = nil
	close(s.healed)
	s.healed = make(chan struct{})
}

// Faults returns the number of faults that are still to come.
func (s *Server) Faults() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.faults)
}

// Requests returns the requests since the last call, as METHOD URI.
func (s *Server) Requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.requests
	s.requests = nil
	return all
}

// next returns the fault of a request, or nil.
func (s *Server) next(r *http.Request) *Fault {
	request := r.Method + " " + r.URL.RequestURI()
	headers := slices.Collect(maps.Keys(r.Header))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, request)
	for i, f := range s.faults {
		if !regexp.MustCompile(f.Requests).MatchString(request) ||
			!slices.ContainsFunc(headers, func(name string) bool { return strings.HasPrefix(name, f.Header) }) {
			continue
		}
		if f.Skip > 0 {
			f.Skip--
			continue
		}
		if f.Times == 1 {
			s.faults = slices.Delete(s.faults, i, i+1)
		}
		f.Times--
		return f
	}
	return nil
}

type faultKey struct{}

func (s *Server) serve(w http.ResponseWriter, r *http.Request, forward *httputil.ReverseProxy) {
	f := s.next(r)
	switch {
	case f == nil:
	case f.Status != 0:
		_, _ = io.Copy(io.Discard, r.Body) // real servers read it too
		kind, page := "application/xml", fmt.Sprintf("<Error><Code>%s</Code><Message>%s</Message></Error>", f.Code, http.StatusText(f.Status))
		if f.Code == "" {
			kind, page = "text/html", fmt.Sprintf("<html><body><h1>%d %s</h1><hr>nginx</body></html>", f.Status, http.StatusText(f.Status))
		}
		w.Header().Set("Content-Type", kind)
		if f.RetryAfter != "" {
			w.Header().Set("Retry-After", f.RetryAfter)
		}
		w.WriteHeader(f.Status)
		_, _ = io.WriteString(w, page) // nothing, for HEAD
		return
	case r.Method == http.MethodGet:
		r = r.WithContext(context.WithValue(r.Context(), faultKey{}, f))
	default:
		r.Body = &faulty{ReadCloser: r.Body, f: f}
	}
	forward.ServeHTTP(w, r)
}

func breakResponse(r *http.Response) error {
	f, ok := r.Request.Context().Value(faultKey{}).(*Fault)
	if !ok {
		return nil
	}
	if f.Replace[0] != "" {
		text, err := io.ReadAll(r.Body)
		if err := errors.Join(err, r.Body.Close()); err != nil {
			return err
		}
		r.Header.Del("Content-Length")
		r.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(string(text), f.Replace[0], f.Replace[1])))
	}
	r.Body = &faulty{ReadCloser: r.Body, f: f}
	return nil
}

// faulty is a body with a fault.
type faulty struct {
	io.ReadCloser
	f  *Fault
	at int64
}

func (b *faulty) Read(p []byte) (int, error) {
	if b.f.Break > 0 {
		if b.at == b.f.Break {
			return 0, errors.New("the connection is to break here")
		}
		p = p[:min(int64(len(p)), b.f.Break-b.at)]
	}
	if b.f.Rate > 0 {
		p = p[:min(int64(len(p)), max(1, b.f.Rate/10))]
		select {
		case <-time.After(time.Duration(len(p)) * time.Second / time.Duration(b.f.Rate)):
		case <-b.f.healed:
			return 0, errors.New("the slow connection ends")
		}
	}
	n, err := b.ReadCloser.Read(p)
	if i := b.f.Change - 1 - b.at; b.f.Change > 0 && i >= 0 && i < int64(n) {
		p[i] = ^p[i]
	}
	b.at += int64(n)
	return n, err
}

// ParseFault reads a fault as scripts write it: fields such as status=503 code=SlowDown times=3.
func ParseFault(args []string) (f Fault, err error) {
	numbers := map[string]*int64{"break": &f.Break, "change": &f.Change, "rate": &f.Rate}
	small := map[string]*int{"status": &f.Status, "times": &f.Times, "skip": &f.Skip}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		switch {
		case name == "requests":
			f.Requests = value
			_, err = regexp.Compile(value)
		case name == "code":
			f.Code = value
		case numbers[name] != nil:
			_, err = fmt.Sscan(value, numbers[name])
		case small[name] != nil:
			_, err = fmt.Sscan(value, small[name])
		default:
			err = fmt.Errorf("a fault has no %q", name)
		}
		if err != nil {
			return f, err
		}
	}
	return f, nil
}
