package v2client

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/http"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
)

// Searching returns a copy of a for reads that look for other clusters. It cannot change anything.
func (a *Cluster) Searching() *Cluster {
	search := *a
	search.binding = binding.Search()
	return &search
}

// openProved returns a connection for a change, over which the endpoint has just answered for the right cluster.
// The connection is closed when the context of the change ends.
func (a *Cluster) openProved(change *http.Request, endpoint string) (http.RoundTripper, error) {
	if a.binding.IsSearch() {
		return nil, binding.ErrSearch
	}
	ctx, to := change.Context(), change.URL
	transport := a.transport.Clone()
	transport.DisableKeepAlives = false
	port := "80"
	if to.Scheme == "https" {
		port = "443"
	}
	connection, err := transport.NewClientConn(ctx, to.Scheme, net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), port)))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = connection.Close() }) // the answer has been read, or is no longer wanted
	question, err := a.newRequest(ctx, http.MethodGet, endpoint, "/v2/members", nil)
	if err != nil {
		return nil, err
	}
	answer, err := connection.RoundTrip(question)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(answer.Body, maxBody)); err != nil {
		return nil, err
	}
	if err := a.binding.Require(endpoint, binding.IDInHeader(answer.Header)); err != nil {
		return nil, err
	}
	if answer.Close { // a proxy allows only one request for each connection, so there is no closer proof
		return a.transport, nil
	}
	return connection, nil
}
