package clientcert

import (
	"context"
	"errors"
	"time"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
)

// lendTimeout limits how long it may take to send this program to a host.
const lendTimeout = 5 * time.Minute

// loan is this program on a host without openssl, which holds it until the command ends. Its results are set
// when done is closed.
type loan struct {
	done chan struct{}
	tool *onhost.Tool
	err  error
}

// isUsable reports whether the program is on the host, or on its way there. l may be nil.
func (l *loan) isUsable() bool { return l != nil && (!isClosed(l.done) || l.err == nil) }

// borrow returns the program on the host of r. Sending it goes on when the callers give up: it may take
// longer than a handshake has.
func (m *memory) borrow(ctx context.Context, r *reading) (*onhost.Tool, error) {
	m.mu.Lock()
	l := m.loans[r.host]
	if !l.isUsable() {
		l = &loan{done: make(chan struct{})}
		m.loans[r.host] = l
		go func() {
			defer close(l.done)
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lendTimeout)
			defer cancel()
			if l.tool, l.err = onhost.Find(ctx, r.reader); l.err != nil {
				return
			}
			// Any answer, also the refusal of this empty request, means that the host has the program.
			if err := l.tool.Ask(ctx, r.reader, signVerb, pki.KeyRequest{}, new([]byte)); !errors.As(err, new(*onhost.Error)) {
				l.err = err
			}
		}()
	}
	m.mu.Unlock()
	select {
	case <-l.done:
		return l.tool, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (m *memory) signWithLoan(ctx context.Context, r *reading, q pki.KeyRequest) (signature []byte, err error) {
	tool, err := m.borrow(ctx, r)
	if err != nil {
		return nil, err
	}
	if err = tool.Ask(ctx, r.reader, signVerb, q, &signature); err != nil { // a reboot ends a loan
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.loans, r.host)
	}
	return signature, err
}
