package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// lastAnswerTime is how long Close waits for sudo's answer to a password. PAM delays a refusal by up to 3 s.
const lastAnswerTime = 4 * time.Second

// passwordPrompt answers the prompt of one sudo.
type passwordPrompt struct {
	text  string
	trial passwordTrial

	mu     sync.Mutex
	line   []byte // the password and a newline; nil after forget
	isSent bool
}

func (p *passwordPrompt) send(w io.Writer) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.line == nil {
		return errClosed
	}
	if err := p.trial.noteSending(); err != nil {
		return err
	}
	p.isSent = true
	_, err := w.Write(p.line)
	return err
}

// forget overwrites the password, and reports whether it was sent.
func (p *passwordPrompt) forget() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.line)
	p.line = nil
	return p.isSent
}

// isUnanswered reports whether an error has only what sudo printed before the prompt, such as a warning.
func (p *passwordPrompt) isUnanswered(err error) bool {
	refused, ok := errors.AsType[*sudoError](err)
	if !ok {
		return false
	}
	_, answer, hasAsked := strings.Cut(refused.stderr, p.text)
	answer = strings.TrimPrefix(answer, "] Password:") // the rest of the prompt of sudo-rs
	return hasAsked && answer == ""
}

// finish records how the start of the shell has ended.
func (p *passwordPrompt) finish(result error) error {
	isSent := p.forget()
	refusal := ""
	if refused, ok := errors.AsType[*sudoError](result); ok && isSent {
		refusal = refused.reason()
	}
	return p.trial.finish(isSent && result == nil, refusal)
}

func (h *Host) newPasswordPrompt(ctx context.Context) (*passwordPrompt, error) {
	password, err := h.config.BecomePassword(ctx)
	if err != nil {
		return nil, err
	}
	defer clear(password)
	if bytes.ContainsAny(password, "\n\x00") {
		return nil, fmt.Errorf("%w: the password for sudo contains a newline or a NUL byte", conn.ErrRefused)
	}
	trial := h.config.SudoAnswers.newTrial(password, h.identifyLogin(), h.config.Name)
	return &passwordPrompt{text: newMark(), trial: trial, line: slices.Concat(password, []byte("\n"))}, nil
}

// identifyLogin names the account and the machine, after a connection was made. The IP address unites the names of one
// machine, and the host key separates machines that have the same address behind different jump hosts.
func (h *Host) identifyLogin() string {
	s := h.config.Shared
	login := h.target.user + " " + s.findPeer(h.target.addr())
	for _, k := range s.HostKeys(0) {
		if k.Addr == h.addr {
			return login + " " + k.Key
		}
	}
	return login
}

// startWithPassword starts a root shell that waits for a script of this size.
//
// PAM also counts a prompt that gets no answer as a failure. So sudo starts only when the host may get the password,
// and it then runs until it has answered, even if ctx ends.
func (h *Host) startWithPassword(ctx context.Context, size int) (*shell, error) {
	prompt, err := h.newPasswordPrompt(ctx)
	if err != nil {
		return nil, err
	}
	if err := prompt.trial.awaitTurn(ctx); err != nil {
		prompt.forget()
		return nil, err
	}
	s := &startingShell{done: make(chan struct{}), cancel: func() {}}
	go func() {
		defer close(s.done)
		s.shell, s.err = h.runSudo(context.WithoutCancel(ctx), prompt, size)
	}()
	select {
	case <-s.done:
		return s.shell, s.err
	case <-ctx.Done():
		s.discard()
		return nil, prompt.trial.explainDelay(ctx.Err())
	}
}

// runSudo uses the turn of the prompt's trial, and ends it.
func (h *Host) runSudo(ctx context.Context, prompt *passwordPrompt, size int) (*shell, error) {
	h.openPrompts.Add(1)
	defer h.openPrompts.Add(-1)
	if h.isClosed() {
		return nil, errors.Join(errClosed, prompt.finish(errClosed))
	}
	ready := newMark()
	// Not -S, which the env of uutils takes for its own option.
	program := "sudo --stdin -k -p " + prompt.text + " -- " + shellReading("echo; echo "+ready+" ready; ", size)
	s, result := h.startShell(ctx, loginCommand(program), "", ready, prompt)
	if prompt.isUnanswered(result) {
		result = &connectionLostError{errNoAnswer}
	}
	if err := prompt.finish(result); err != nil && result == nil {
		s.close()
		return nil, err
	}
	return s, result
}

func (h *Host) isClosed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closed
}

// awaitPrompts gives each running sudo the time to answer before the connection is closed.
func (h *Host) awaitPrompts() {
	limit := time.Now().Add(lastAnswerTime)
	for h.openPrompts.Load() > 0 && time.Now().Before(limit) {
		time.Sleep(turnInterval)
	}
}
