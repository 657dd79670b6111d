package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// hostTimeout is how long one host may take.
const hostTimeout = 20 * time.Second

// host is what was read on one host.
type host struct {
	name    string
	reader  conn.Reader
	etcd    string // the first argument of sockets.sh; "0" if etcd does not run
	urls    []listenURL
	sockets *sockets // nil if they were not read
	doubts  []string // why clients may be missing
}

// listenURL is a URL at which a member serves clients.
type listenURL struct {
	text, scheme string
	address      netip.Addr // not valid for localhost
	port         uint16
}

// serves reports whether a socket is at the URL.
func (u listenURL) serves(s socket) bool {
	at := s.local.Addr()
	return s.besideEtcd && s.local.Port() == u.port && (u.address == at || u.address.IsUnspecified() || !u.address.IsValid() && at.IsLoopback())
}

// attempt notes the error of a read as a doubt.
func (h *host) attempt(ctx context.Context, read func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	if err := read(ctx); errors.Is(err, context.DeadlineExceeded) {
		h.doubts = append(h.doubts, "the host does not answer")
	} else if err != nil {
		h.doubts = append(h.doubts, err.Error())
	}
}

// readMember finds the process of etcd, and where it serves clients.
func (h *host) readMember(ctx context.Context, l engine.Look) error {
	at := l.AtNow
	if at == nil {
		at = l.At
	}
	r, err := at(ctx, h.name)
	if err != nil {
		return err
	}
	u, err := r.Unit(ctx, l.Cluster.Unit)
	if err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return err
	}
	if h.reader = r; u.MainPID == 0 {
		return nil
	}
	start, err := etcdunit.Read(ctx, r, u)
	if err != nil {
		return err
	}
	running, isShown, err := start.Running(ctx, r, u.MainPID)
	if err != nil {
		return err
	}
	h.etcd = strconv.Itoa(u.MainPID)
	if start.InContainer() && !etcdunit.TraitsOf(u.Name).HasHostNetwork {
		h.etcd = "container"
	}
	for _, flag := range []string{"listen-client-urls", "listen-client-http-urls"} {
		value := running[flag]
		if !isShown {
			set, unclear := start.Setting(flag)
			if unclear != "" {
				return errors.New(unclear)
			}
			value = set.Value
		}
		h.addURLs(cmp.Or(value, etcdflags.Default(flag)))
	}
	return nil
}

func (h *host) addURLs(setting string) {
	for _, text := range strings.FieldsFunc(setting, func(r rune) bool { return r == ',' || r == ' ' }) {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" {
			h.doubts = append(h.doubts, "the connections to "+text+" cannot be seen")
			continue
		}
		address, _ := netip.ParseAddr(cmp.Or(u.Hostname(), "::")) // etcd takes no other name than localhost
		port, _ := strconv.ParseUint(u.Port(), 10, 16)            // and no URL without a port
		h.urls = append(h.urls, listenURL{text, u.Scheme, address.Unmap().WithZone(""), uint16(port)})
	}
}

// readSockets reads the sockets of these ports, and notes what is missing among them.
func (h *host) readSockets(ctx context.Context, ports []uint16) (err error) {
	if h.reader == nil || len(ports) == 0 {
		return nil
	}
	if h.sockets, err = readSockets(ctx, h.reader, h.etcd, ports); err != nil {
		return err
	}
	for _, u := range h.urls {
		at := slices.IndexFunc(h.sockets.all, func(s socket) bool { return s.listens && u.serves(s) })
		switch {
		case at < 0:
			return fmt.Errorf("no socket was found that listens at %s", u.text)
		case len(h.sockets.owners[h.sockets.all[at].inode]) == 0:
			return errors.New("the SSH user is not allowed to see the processes that own the connections; that needs root")
		}
	}
	return nil
}

// isMember reports whether a process is the host's member. Its gateway for HTTP is a client of its own.
func (h *host) isMember(p process) bool {
	return slices.ContainsFunc(h.sockets.all, func(s socket) bool {
		return s.listens && slices.Contains(h.sockets.owners[s.inode], p) && slices.ContainsFunc(h.urls, func(u listenURL) bool { return u.serves(s) })
	})
}

// findURL returns the URL of an accepted connection; false if it is not one of the member's clients.
func (h *host) findURL(s socket) (text, scheme string, found bool) {
	var texts []string
	for _, u := range h.urls {
		if s.listens || !u.serves(s) || slices.Contains(texts, u.text) {
			continue
		}
		if texts = append(texts, u.text); scheme == "" {
			scheme = u.scheme
		} else if scheme != u.scheme {
			scheme = "unknown"
		}
	}
	return strings.Join(texts, ","), scheme, len(texts) > 0
}

// listAccepted returns the member's ends of the connections to its client URLs.
func (h *host) listAccepted() []socket {
	if h.sockets == nil {
		return nil
	}
	return lists.Filter(h.sockets.all, func(s socket) bool {
		_, _, found := h.findURL(s)
		return found
	})
}
