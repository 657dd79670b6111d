// Package s3test starts a genuine S3 server on this machine for a test, versitygw, behind a proxy that
// makes faults on request. Begin reading at New. It must not know what is stored.
package s3test

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// Variable has the path of versitygw for tests. Without it, they are skipped.
const Variable = "ETCDPLAY_VERSITYGW"

// These are the credentials of every server, and its one bucket.
const (
	AccessKey = "AKIDETCDPLAYTEST"
	SecretKey = "the-secret-key-of-tests"
	Region    = "eu-test-1"
	Bucket    = "backups"
)

// Options says what kind of server is needed.
type Options struct {
	TLS      bool   // https, with a certificate for 127.0.0.1 and example.com
	Domain   string // also serves the bucket as BUCKET.DOMAIN
	Users    bool   // AddUser can be called
	Versions bool   // versioning can be turned on
}

// Server is an S3 server.
type Server struct {
	URL    string // of the proxy
	CAFile string // its certificate; "" without TLS
	Dir    string // has the objects, as Dir/Bucket/KEY

	folder  string
	gateway *exec.Cmd
	alive   io.Closer // ends the gateway, also if this process is killed
	output  bytes.Buffer
	proxy   *httptest.Server

	mu       sync.Mutex
	faults   []*Fault
	healed   chan struct{} // closed by Heal
	requests []string
}

// New starts a server for a test, which is skipped without the program.
func New(t testing.TB, o Options) *Server {
	t.Helper()
	if os.Getenv(Variable) == "" {
		conntest.Skip(t, Variable+" is not set; make test-all sets it")
	}
	s, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Start starts a server. Close must be called.
func Start(o Options) (s *Server, err error) {
	// The path of a socket must be short.
	folder, err := os.MkdirTemp("", "s3-")
	if err != nil {
		return nil, err
	}
	s = &Server{Dir: filepath.Join(folder, "objects"), folder: folder, healed: make(chan struct{})}
	defer func() {
		if err != nil {
			_ = s.Close() // the first error is the reason
			err = fmt.Errorf("%w: %s", err, &s.output)
		}
	}()
	attributes := filepath.Join(folder, "attributes") // not every file system has them
	if err := errors.Join(os.MkdirAll(filepath.Join(s.Dir, Bucket), 0o700), os.Mkdir(attributes, 0o700)); err != nil {
		return s, err
	}
	socket := filepath.Join(folder, "socket")
	args := []string{"--port", socket, "--region", Region, "--quiet", "--keep-alive"}
	if o.Domain != "" {
		args = append(args, "--virtual-domain", o.Domain)
	}
	backend := []string{"posix", "--sidecar", attributes}
	users, versions := filepath.Join(folder, "users"), filepath.Join(folder, "versions")
	if err := errors.Join(os.Mkdir(users, 0o700), os.Mkdir(versions, 0o700)); err != nil {
		return s, err
	}
	if o.Users {
		args = append(args, "--iam-dir", users)
	}
	if o.Versions {
		backend = append(backend, "--versioning-dir", versions)
	}
	args = append([]string{"-c", `"$0" "$@" & read -r _; kill $!; wait`, os.Getenv(Variable)}, args...)
	s.gateway = exec.Command("/bin/sh", slices.Concat(args, backend, []string{s.Dir})...)
	s.gateway.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+AccessKey, "ROOT_SECRET_KEY="+SecretKey)
	s.gateway.Stdout, s.gateway.Stderr = &s.output, &s.output
	if s.alive, err = s.gateway.StdinPipe(); err != nil {
		return s, err
	}
	if err := s.gateway.Start(); err != nil {
		return s, err
	}
	if err := s.await(socket); err != nil {
		return s, err
	}
	return s, s.startProxy(o, socket)
}

// await waits until the gateway listens.
func (s *Server) await(socket string) error {
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if c, err := net.Dial("unix", socket); err == nil {
			return c.Close()
		}
	}
	return fmt.Errorf("%s does not listen", os.Getenv(Variable))
}

// quiet has nothing of the faults that are wanted.
var quiet = log.New(io.Discard, "", 0)

func (s *Server) startProxy(o Options, socket string) error {
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "gateway"})
			r.Out.Host = r.In.Host // it is signed
		},
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				var d net.Dialer
				return d.DialContext(ctx, "unix", socket)
			},
			DisableCompression: true, MaxIdleConnsPerHost: 16,
		},
		ModifyResponse: breakResponse, ErrorLog: quiet,
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	s.proxy = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, forward) }))
	s.proxy.Config.ErrorLog = quiet
	if !o.TLS {
		s.proxy.Start()
		s.URL = s.proxy.URL
		return nil
	}
	s.proxy.StartTLS()
	s.URL, s.CAFile = s.proxy.URL, filepath.Join(s.folder, "ca.pem")
	return os.WriteFile(s.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.proxy.Certificate().Raw}), 0o600)
}

// AddUser adds a user who may do only what the bucket's policy allows. It needs a server without TLS.
func (s *Server) AddUser(accessKey, secretKey string) error {
	out, err := exec.Command(os.Getenv(Variable), "admin", "--access", AccessKey, "--secret", SecretKey, "--region", Region, "--endpoint-url", s.URL,
		"create-user", "--access", accessKey, "--secret", secretKey, "--role", "user").CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// Close ends the server and removes its files.
func (s *Server) Close() error {
	s.Heal()
	if s.proxy != nil {
		s.proxy.CloseClientConnections()
		s.proxy.Close()
	}
	if s.gateway != nil && s.gateway.Process != nil {
		s.alive.Close()
		_ = s.gateway.Wait() // how it ends does not matter
	}
	return os.RemoveAll(s.folder)
}

// Place is a place for backups in the server's bucket. Its credentials are those of Env.
func (s *Server) Place(name string) engine.BackupPlace {
	return engine.BackupPlace{Name: name, S3: &engine.S3{Bucket: Bucket, Prefix: "some/" + name, Endpoint: s.URL, Region: Region, CAFile: s.CAFile}}
}

// Env returns the variables with the credentials, as NAME=value.
func Env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey}
}
