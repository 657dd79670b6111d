package bootstrap

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// registryAccess is how a registry is reached: from the host, with the authorities that
// the members will trust.
type registryAccess struct {
	dial dialer
	tls  *tls.Config // nil if no URL begins with https
	help string      // the remedy for a certificate that is not trusted
}

func (a DiscoveryArgs) connectRegistry(ctx context.Context, l engine.Look) (registryAccess, error) {
	to := registryAccess{dial: l.Host.Dial}
	urls := append([]string{plans.ValueOr(a.Service, ""), plans.ValueOr(a.URL, "")}, a.Endpoints...)
	if !slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https:") }) {
		return to, nil
	}
	to.tls = &tls.Config{MinVersion: tls.VersionTLS12}
	to.help = "etcd uses the system CA certificates of the host for this; add the registry's CA certificate to them"
	if a.API == 3 {
		to.help = "set ca_file to the registry's CA certificate"
	}
	var err error
	if to.tls.RootCAs, err = readAuthorities(ctx, l.Host, a.CAFile); err != nil {
		return to, err
	}
	if c := l.Cluster.TLS; a.API == 3 && c.CertFile != "" {
		own, err := etcdclient.ClientTLS(engine.TLS{CertFile: c.CertFile, KeyFile: c.KeyFile})
		if err != nil {
			return to, err
		}
		to.tls.GetClientCertificate = own.GetClientCertificate
	}
	return to, nil
}

// authorityBundles are the files with the system roots on different systems. etcd uses the
// first one that exists.
var authorityBundles = []string{
	"/etc/ssl/certs/ca-certificates.crt",
	"/etc/pki/tls/certs/ca-bundle.crt",
	"/etc/ssl/ca-bundle.pem",
	"/etc/pki/tls/cacert.pem",
	"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
	"/etc/ssl/cert.pem",
}

// readAuthorities reads the authorities in a file on the host or, without a file, the
// host's system roots. If the host has none, it returns nil, which means this machine's.
func readAuthorities(ctx context.Context, h conn.Reader, file *string) (*x509.CertPool, error) {
	files := authorityBundles
	if file != nil {
		files = []string{*file}
	}
	for _, f := range files {
		text, err := h.ReadFile(ctx, f)
		if errors.Is(err, fs.ErrNotExist) && file == nil {
			continue
		}
		if err != nil {
			return nil, err
		}
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s on %s contains no certificate", f, h.Name())
		}
		return pool, nil
	}
	return nil, nil
}

// explainTLS adds the remedy to an error of TLS.
func (l registryAccess) explainTLS(err error) error {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%w; %s", err, l.help)
	}
	if _, ok := errors.AsType[tls.AlertError](err); ok {
		return fmt.Errorf("%w; the registry refuses the certificate in the inventory's tls block", err)
	}
	return err
}

// requestToken asks a discovery service for a new token, which is the URL of a registry.
func (l registryAccess) requestToken(ctx context.Context, service string, size int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*connectTimeout)
	defer cancel()
	u := fmt.Sprintf("%s/new?size=%d", strings.TrimSuffix(service, "/"), size)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u, http.NoBody)
	if err != nil {
		return "", err
	}
	resp, err := (&http.Client{Transport: l.dial.httpTransport(l.tls)}).Do(req)
	if err != nil {
		return "", l.explainTLS(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 4096))
	if err != nil {
		return "", err
	}
	text := strings.TrimSpace(string(body))
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %.200s", u, resp.Status, text)
	}
	if parsed, err := url.Parse(text); err != nil || parsed.Scheme == "" || parsed.Host == "" || strings.Trim(parsed.Path, "/") == "" {
		return "", fmt.Errorf("%s answers %.200q, which is not the URL of a token", u, text)
	}
	return text, nil
}
