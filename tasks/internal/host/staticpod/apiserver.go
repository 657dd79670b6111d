package staticpod

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// AwaitServer waits until the API server that was stopped with etcd is ready again. It asks as kubelet
// does: without a login, and without checking the certificate.
func (p Pod) AwaitServer(ctx context.Context, r conn.Reader) error {
	ready := p.server.Probes["readiness"]
	if !p.ServesOnlyHere() || ready == nil {
		return nil
	}
	client := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return r.Dial(ctx, addr) },
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		DisableKeepAlives: true,
	}}
	return engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, ready.String(), nil)
		if err != nil {
			return false, err
		}
		answer, err := client.Do(request)
		if errors.Is(err, conn.ErrNoForwarding) {
			err = askWithCurl(ctx, r, ready.String())
			return err == nil, err
		}
		if err != nil {
			return false, fmt.Errorf("its API server does not answer at %s", ready)
		}
		defer answer.Body.Close()
		if answer.StatusCode >= http.StatusBadRequest {
			return false, fmt.Errorf("its API server answers %q at %s", answer.Status, ready)
		}
		return true, nil
	})
}

// askWithCurl is for a host whose sshd prohibits forwarding, since etcdplay's relay connects only to etcd.
func askWithCurl(ctx context.Context, r conn.Reader, url string) error {
	said, err := r.Query(ctx, conn.Command{Argv: []string{"curl", "-q", "-fgksS", "--noproxy", "*", "--max-time", "3", "--url", url}})
	if err != nil {
		return fmt.Errorf("the sshd of %s prohibits forwarding, so curl has to ask its API server: %w", r.Name(), err)
	}
	if said.ExitCode != 0 {
		return fmt.Errorf("its API server is not ready at %s: %s", url, bytes.TrimSpace(said.Stderr))
	}
	return nil
}
