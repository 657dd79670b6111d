// Package onhost runs operations of this program, called verbs, on a host. It knows how
// the program is sent there, and the format of requests and answers. The packages of the
// task types define the verbs; this package must not know what they do.
//
// A verb runs in its own process, `etcdplay on-host VERB`, which reads one JSON object
// and writes one. It works on the host's files directly, so no large data is sent, and a
// panic (from a damaged database) does not end the run. Begin reading at Tool, in tool.go.
package onhost

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
)

// Command is the hidden command that runs a verb.
const Command = "on-host"

// protocol is raised when a request or an answer changes its meaning. Both sides run
// the same program file, so a different version is a bug.
const protocol = 1

// Verb is an operation that runs on a host.
type Verb struct {
	Name string
	run  func(ctx context.Context, root Root, request json.RawMessage) (any, error)
}

// Define makes a verb of a function from a request to an answer. Both are encoded as
// JSON. The context ends when the process gets a signal to terminate.
func Define[Q, A any](name string, f func(ctx context.Context, root Root, q Q) (A, error)) Verb {
	return Verb{Name: name, run: func(ctx context.Context, root Root, request json.RawMessage) (any, error) {
		var q Q
		d := json.NewDecoder(bytes.NewReader(request))
		d.DisallowUnknownFields()
		if err := d.Decode(&q); err != nil {
			return nil, fmt.Errorf("request to %s: %w", name, err)
		}
		return f(ctx, root, q)
	}}
}

// Root is prepended to the host's paths: "" on a real host, the host's directory in a
// sandbox.
type Root string

// Path returns where the host's file p is found.
func (r Root) Path(p string) string {
	if r == "" {
		return p
	}
	return filepath.Join(string(r), p)
}

// envelope is the JSON object on stdin and stdout.
type envelope struct {
	V    int             `json:"v"`
	Body json.RawMessage `json:"body,omitempty"`
	// Error is set if the verb failed.
	Error *Error `json:"error,omitempty"`
}

// Error is the answer of a verb that failed.
type Error struct {
	Text string `json:"text"`
	// Code identifies the kind of error, for the package that defines the verb.
	Code string `json:"code,omitempty"`
	// Missing reports that a file does not exist; such an error is fs.ErrNotExist.
	Missing bool `json:"missing,omitempty"`
}

func (e *Error) Error() string { return e.Text }

// Is makes the error of a file that is missing on the host match fs.ErrNotExist.
func (e *Error) Is(target error) bool { return e.Missing && target == fs.ErrNotExist }

// gcPercent is GOGC of a process that works on a snapshot, perhaps beside a member, unless the
// environment sets it. It spends its time on pages and checksums.
const gcPercent = 50

// ballast is the size in bytes of an allocation that is never touched, and so takes no memory. A verb keeps
// little and reads much: without it, garbage is collected after each megabyte, which takes most of its time.
const ballast = 32 << 20

// Main is Serve for a process that does nothing else.
func Main(verbs []Verb, args []string) (code int) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
		defer runtime.KeepAlive(make([]byte, ballast))
	}
	return Serve(ctx, verbs, args, os.Stdin, os.Stdout, os.Stderr)
}

// Serve runs the verb that args name and returns the exit code: 0 with an answer or 1
// with an error, both as JSON on stdout, and 2 for a wrong call, with a message on stderr.
// args is VERB, or VERB and the request. Without a request it is read from stdin.
func Serve(ctx context.Context, verbs []Verb, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	misuse := func(format string, args ...any) int {
		fmt.Fprintf(stderr, "etcdplay on-host: "+format+"\n", args...)
		return 2
	}
	if len(args) == 0 || len(args) > 2 {
		return misuse("internal command of etcdplay; it requires a verb and a request")
	}
	if args[0] == unpackVerb {
		return serveUnpack(stdin, stdout, stderr)
	}
	if args[0] == relayVerb {
		if err := serveRelay(ctx, stdin, stdout); err != nil {
			return misuse("relay: %v", err)
		}
		return 0
	}
	var raw []byte
	if len(args) == 2 {
		raw = []byte(args[1])
	} else {
		var err error
		if raw, err = io.ReadAll(stdin); err != nil {
			return misuse("request: %v", err)
		}
	}
	var in envelope
	if err := json.Unmarshal(raw, &in); err != nil {
		return misuse("request: %v", err)
	}
	if in.V != protocol {
		return misuse("the request has protocol version %d, but this binary supports %d", in.V, protocol)
	}
	verbs = append(slices.Clip(verbs), Define(holdVerb, func(context.Context, Root, struct{}) (done struct{}, err error) { return done, nil }))
	i := slices.IndexFunc(verbs, func(v Verb) bool { return v.Name == args[0] })
	if i < 0 {
		return misuse("unknown verb %q", args[0])
	}
	out, code := envelope{V: protocol}, 0
	answer, err := verbs[i].run(ctx, Root(os.Getenv("SANDBOX_ROOT")), in.Body)
	if err == nil {
		out.Body, err = json.Marshal(answer)
	}
	if err != nil {
		out.Error, code = toWireError(err), 1
	}
	if err := json.NewEncoder(stdout).Encode(out); err != nil {
		return misuse("answer: %v", err)
	}
	return code
}

// toWireError converts err to the form that is sent.
func toWireError(err error) *Error {
	e := &Error{}
	errors.As(err, &e) // else it stays empty
	return &Error{Text: err.Error(), Code: e.Code, Missing: e.Missing || errors.Is(err, fs.ErrNotExist)}
}

// encodeRequest encodes q in the form that a verb reads.
func encodeRequest(q any) ([]byte, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(envelope{V: protocol, Body: body})
}

// decodeAnswer decodes the output of a verb into a.
func decodeAnswer(verb string, code int, stdout, stderr []byte, a any) error {
	var out envelope
	if err := json.Unmarshal(stdout, &out); err != nil || out.V != protocol || code > 1 {
		return unanswered(verb, code, stderr)
	}
	if out.Error != nil {
		return out.Error
	}
	return json.Unmarshal(out.Body, a)
}

// firstLine returns the first line that is not empty: the reason of a panic.
func firstLine(b []byte) string {
	for line := range bytes.Lines(b) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			return string(bytes.ToValidUTF8(line, []byte("?")))
		}
	}
	return "no output"
}
