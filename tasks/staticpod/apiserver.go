package staticpod

import (
	"context"
	"crypto/tls"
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
