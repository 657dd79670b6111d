package clientcert

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/maxage"
	"github.com/etcdplay/etcdplay/engine/pki"
)

const (
	// grace is how long a better host is waited for.
	grace = 400 * time.Millisecond
	// readTimeout limits a reading, with the login. firstTimeout limits how long Wait waits for one.
	readTimeout, firstTimeout = 20 * time.Second, 5 * time.Second
)

// Hosts are those of a cluster's members, as the source of a client's certificate. For a connection to a
// member, that member's own host is preferred: it is up whenever the member is. Its methods may be called by
// many goroutines.
type Hosts struct {
	look engine.Look
	*memory
}

// memory is what the tasks of one command share.
type memory struct {
	mu       sync.Mutex
	readings map[string]*reading // the latest of each host
	loans    map[string]*loan
	settled  bool // a host has had a certificate that needs no loan
}

// reading is one observation of a host. Its results are set when done is closed.
type reading struct {
	host         string
	began, ended time.Time
	done         chan struct{}
	Found
	reader conn.Reader
	err    error
	spoilt bool // the host has failed to sign since; belongs to memory.mu
}

// Of returns nil unless the inventory says that the certificate is on the hosts. It contacts no host.
func Of(l engine.Look) *Hosts {
	if !l.Cluster.TLS.OnHosts {
		return nil
	}
	kept, _ := l.Kept.Get(fmt.Sprint("client certificates ", l.Cluster.TLS.Host), func() io.Closer {
		return &memory{readings: map[string]*reading{}, loans: map[string]*loan{}}
	})
	return &Hosts{l, kept.(*memory)}
}

// Wait does what may take longer than a request to etcd: the first login, and sending this program to a host
// without openssl. What fails is reported by Config. Nil Hosts do nothing.
func (h *Hosts) Wait(ctx context.Context) {
	if h == nil {
		return
	}
	h.mu.Lock()
	settled := h.settled
	h.mu.Unlock()
	if settled {
		return
	}
	first, cancel := context.WithTimeout(ctx, firstTimeout)
	defer cancel()
	if r, err := h.choose(first, ""); err == nil && r.needsLoan() {
		_, _ = h.borrow(ctx, r)
	}
}

// Choose returns what one of the hosts has.
func (h *Hosts) Choose(ctx context.Context) (Found, error) {
	r, err := h.choose(ctx, "")
	if err != nil {
		return Found{}, err
	}
	return r.Found, nil
}

// On returns what one host has.
func (h *Hosts) On(ctx context.Context, host string) (Found, error) {
	r := h.begin(host)
	select {
	case <-r.done:
		return r.Found, r.err
	case <-ctx.Done():
		return Found{}, ctx.Err()
	}
}

// ReadAll returns what the hosts have that answer in time, by their names.
func (h *Hosts) ReadAll(ctx context.Context) map[string]Found {
	ctx, cancel := context.WithTimeout(ctx, firstTimeout)
	defer cancel()
	readings := lists.Map(h.look.Cluster.Members, h.begin)
	all := map[string]Found{}
	for _, r := range readings {
		select {
		case <-r.done:
		case <-ctx.Done():
		}
		if isClosed(r.done) && r.err == nil {
			all[r.host] = r.Found
		}
	}
	return all
}

// Config returns the settings for one handshake with the member at a name or an address, without a port.
// The handshake must end before ctx does.
func (h *Hosts) Config(ctx context.Context, member string) (*tls.Config, error) {
	r, err := h.choose(ctx, h.ownerOf(member))
	if err != nil {
		return nil, err
	}
	if r.Automatic {
		return h.trustAutomatic(ctx, h.ownerOf(member)), nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: r.Roots(), ServerName: h.look.Cluster.TLS.ServerName}
	if r.Chain == nil {
		return c, nil
	}
	sign := func(q pki.KeyRequest) ([]byte, error) { return h.sign(ctx, r, q) }
	own := pki.Chain(r.Chain).WithKey(&pki.HostKey{File: r.Files.KeyFile, PublicKey: r.Chain[0].PublicKey, Ask: sign})
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	return c, nil
}

// ownerOf returns the host of the member at a name or an address; "" if it is not known.
func (h *Hosts) ownerOf(member string) string {
	c := h.look.Cluster
	isAt := func(text string) bool { u, err := url.Parse(text); return err == nil && u.Hostname() == member }
	for _, host := range c.Members {
		if host == member || slices.ContainsFunc(c.PeerURLs[host], isAt) {
			return host
		}
	}
	if i := slices.IndexFunc(c.Endpoints, isAt); i >= 0 && len(c.Endpoints) == len(c.Members) {
		return c.Members[i] // unless the inventory has its own order, and then any host will do
	}
	return ""
}

// begin returns the present reading of a host, and begins one if there is none. It goes on when its
// callers give up: a request may have less time than a login takes.
func (h *Hosts) begin(host string) *reading {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.readings[host]; r != nil && !r.spoilt && (r.ended.IsZero() || time.Since(r.ended) < r.lifetime()) {
		return r
	}
	r := &reading{host: host, began: time.Now(), done: make(chan struct{})}
	h.readings[host] = r
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
		defer cancel()
		if h.look.AtNow == nil {
			r.err = errors.New("connections to hosts are not available here")
		} else if r.reader, r.err = h.look.AtNow(ctx, host); r.err == nil {
			r.Found, r.err = Find(ctx, r.reader, h.look.Cluster.On(host))
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		r.ended, h.settled = time.Now(), h.settled || r.isBest()
		close(r.done)
	}()
	return r
}

// lifetime is how long a reading that has ended is used. A host that has failed may be back soon.
func (r *reading) lifetime() time.Duration {
	if r.err != nil {
		return time.Second
	}
	return maxage.Remembered // a host may go down, or get a new certificate
}

func (r *reading) isBest() bool { return r.err == nil && isValid(r.Chain) && !r.needsLoan() }

// rank is higher for a host that is the better choice; 0 if it is none.
func (h *Hosts) rank(r *reading) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case r.err != nil:
		return 0
	case !isValid(r.Chain): // the member's refusal then says what is wrong
		return 1
	case !h.loans[r.host].isUsable():
		return 2
	}
	return 3
}

// choose returns the host to use, which is own if that can be used at once. own may be "".
func (h *Hosts) choose(ctx context.Context, own string) (*reading, error) {
	if own != "" {
		r := h.begin(own)
		select {
		case <-r.done:
		case <-time.After(time.Until(r.began.Add(grace))):
		case <-ctx.Done():
		}
		if isClosed(r.done) && r.isBest() {
			return r, nil
		}
	}
	members := h.look.Cluster.Members
	ended := make(chan *reading, len(members))
	for _, host := range members {
		if r := h.begin(host); isClosed(r.done) {
			ended <- r
		} else {
			go func() { <-r.done; ended <- r }()
		}
	}
	var best *reading
	var late <-chan time.Time
	var reasons []string
	for range members {
		var r *reading
		select {
		case r = <-ended:
		default: // what has ended counts, however late it is
			select {
			case r = <-ended:
			case <-late:
				return best, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		switch {
		case r.isBest():
			return r, nil
		case r.err != nil:
			reasons = append(reasons, r.host+": "+strings.TrimPrefix(r.err.Error(), "host "+r.host+": "))
		case best == nil || h.rank(r) > h.rank(best):
			best, late = r, time.After(time.Until(r.ended.Add(grace)))
		}
	}
	if best == nil {
		slices.Sort(reasons)
		return nil, &Error{"the client certificate cannot be read on any host (" + strings.Join(reasons, "; ") + ")"}
	}
	return best, nil
}

// Error says that no host could do its part of a handshake. It says nothing about the member.
type Error struct{ text string }

func (e *Error) Error() string { return e.text }

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Close is for engine.Kept. What is still being read ends with the connections.
func (m *memory) Close() error { return nil }
