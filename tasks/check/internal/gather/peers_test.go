package gather

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

func TestTryPeerURL(t *testing.T) {
	serve := func(start func(*httptest.Server)) string {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		start(s)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	plain, secure := serve((*httptest.Server).Start), serve((*httptest.Server).StartTLS)
	mute, closed := serve(func(*httptest.Server) {}), serve((*httptest.Server).Close)
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	for url, want := range map[string]facts.PeerResult{
		"http://" + plain:   facts.PeerAccepts,
		"https://" + secure: facts.PeerAccepts,
		"https://" + plain:  facts.OtherScheme,
		"http://" + secure:  facts.OtherScheme,
		"http://" + mute:    facts.PeerAccepts,
		"http://" + closed:  facts.PortRefused,
	} {
		ctx, cancel := context.WithTimeout(t.Context(), peerTimeout)
		if got := tryPeerURL(ctx, dial, url).result; got != want {
			t.Errorf("%s: got %d, want %d", url, got, want)
		}
		cancel()
	}
}

func TestClassifyDial(t *testing.T) {
	for err, want := range map[error]facts.PeerResult{
		errors.New("channel 0: open failed: connect failed: Connection refused"):       facts.PortRefused,
		errors.New("channel 0: open failed: administratively prohibited: open failed"): facts.PeerUnknown,
		errors.New("dial tcp: open failed"):                                            facts.PortProhibited,
		errors.New("dial tcp: temporary failure in name resolution"):                   facts.NameUnresolved,
		fmt.Errorf("%w: connection refused", conn.ErrUnreachable):                      facts.PeerUnknown,
		context.DeadlineExceeded:                                                       facts.PortFiltered,
		context.Canceled:                                                               facts.PeerUnknown,
	} {
		if got := classifyDial(err); got != want {
			t.Errorf("%v: got %d, want %d", err, got, want)
		}
	}
}

func TestVerifyPeer(t *testing.T) {
	now := time.Now()
	shown := pki.Chain{&x509.Certificate{RawIssuer: []byte("our CA"), RawSubject: []byte("peer"), DNSNames: []string{"b"}, NotAfter: now.Add(time.Hour)}}
	for _, c := range []struct {
		accepts pki.Subjects
		url     string
		later   time.Duration
		want    facts.PeerResult
	}{
		{"our CA", "https://b:2380", 0, facts.PeerAccepts},
		{"another CA", "https://b:2380", 0, facts.CertificateUntrusted},
		{"our CA", "https://c:2380", 0, facts.CertificateMisnamed},
		{"our CA", "https://b:2380", 2 * time.Hour, facts.CertificateOutOfDate},
	} {
		if got := verifyPeer(pki.Answer{Shown: shown, Accepts: c.accepts}, shown, c.url, now.Add(c.later)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestUnreachableHostKeepsItsSubject(t *testing.T) {
	for _, err := range []error{conn.ErrUnreachable, fmt.Errorf("host b: %w", conn.ErrUnreachable)} {
		if got := describeUnread("b", err); !strings.HasPrefix(got, "host is unreachable") {
			t.Errorf("%v: got %q", err, got)
		}
	}
}
