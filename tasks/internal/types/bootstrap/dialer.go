package bootstrap

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// dialer connects to an address, from a host or from this machine.
type dialer func(ctx context.Context, addr string) (net.Conn, error)

// checkListening returns the address of a URL, and an error unless something accepts connections there.
func (dial dialer) checkListening(ctx context.Context, u string) (addr string, err error) {
	if addr, err = dialAddr(u); err != nil {
		return "", err
	}
	c, _, err := connect.Within(ctx, connectTimeout, dial, addr)
	if err != nil {
		return "", err
	}
	return addr, c.Close()
}

// httpTransport connects through dial, once for each request.
func (dial dialer) httpTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   config,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
	}
}

// describeListener says what listens at a URL, as a predicate: "accepts connections", or
// "is a member of cluster …" if etcd reports that at its peer port. The words are "" if
// nothing listens; the error then says why.
func (dial dialer) describeListener(ctx context.Context, u string) (words, clusterID string, err error) {
	addr, err := dial.checkListening(ctx, u)
	if err != nil {
		return "", "", err
	}
	words, clusterID = dial.askForCluster(ctx, u, addr)
	return words, clusterID, nil
}

// askForCluster asks the listener at addr, which is the address of u, for its cluster.
func (dial dialer) askForCluster(ctx context.Context, u, addr string) (words, clusterID string) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	words = "accepts connections"
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u+"/members", http.NoBody)
	if err != nil || req.URL.Scheme == "" {
		return words, ""
	}
	req.URL.Host = addr
	// It accepts any certificate, because it only finds out what answers at an address that should be free.
	client := http.Client{Timeout: connectTimeout, Transport: dial.httpTransport(&tls.Config{InsecureSkipVerify: true})}
	resp, err := client.Do(req)
	if err != nil {
		return words, ""
	}
	defer resp.Body.Close()
	var members []struct {
		Name string `json:"name"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&members); err != nil || len(members) == 0 {
		return words, ""
	}
	clusterID = resp.Header.Get("X-Etcd-Cluster-Id")
	var names []string
	for _, m := range members {
		names = append(names, cmp.Or(m.Name, "a member that has not started"))
	}
	slices.Sort(names)
	return fmt.Sprintf("is a member of cluster %s (%s)", clusterID, strings.Join(names, ", ")), clusterID
}
