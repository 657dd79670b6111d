package ssh

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
)

const (
	// mostRefusals ends the use of a password that no host has accepted. Many sites lock an account at the third failure.
	mostRefusals = 2
	// acceptanceLasts is how long after an acceptance a host may get the password for several shells at once.
	// Later, one shell goes first again, because the password may have been changed.
	acceptanceLasts = 2 * time.Second
	// turnLasts is how long the other hosts wait for an answer before they count it as a refusal. PAM delays a
	// refusal by up to 3 s, and a host that has fallen silent must not keep all others from being read.
	turnLasts = 5 * time.Second
	// turnInterval is how often a host that waits for its turn looks at the answers.
	turnInterval = 10 * time.Millisecond
)

// SudoAnswers remembers how hosts have answered sudo passwords, so that a mistyped password does not lock an account.
// Until a host has accepted a password, only one host at a time gets it. A host that has refused a password does not
// get it again, and after two refusals without an acceptance, no host does. An overdue answer counts as a refusal
// until it arrives.
//
// The zero value is ready to use, by many goroutines. It holds only salted checksums of the passwords.
type SudoAnswers struct {
	mu        sync.Mutex
	salt      string
	passwords map[string]*passwordHistory // by checksum
	file      *os.File                    // has the passwords' histories if other processes share them; else nil
}

// passwordHistory is what has happened to one password.
type passwordHistory struct {
	IsAccepted bool                     // by any host
	Logins     map[string]*loginHistory // by Host.identifyLogin
}

// loginHistory is what has happened to a password at one account of one host.
type loginHistory struct {
	Host       string    // its name, for messages
	Process    int       // that has the turn; zero if none has
	TurnBegan  time.Time // of the latest turn
	IsFailure  bool      // the password was sent, and the host has called it wrong or has not answered
	Refusal    string    // sudo's reason; empty if it has not refused
	AcceptedAt time.Time // zero if it never was
}

// isPending reports whether a live process waits for the host's answer.
func (l *loginHistory) isPending() bool {
	return l.Process != 0 && syscall.Kill(l.Process, 0) == nil
}

// describeFailures has a text for each host that may have counted a failure.
func (p *passwordHistory) describeFailures() (texts []string) {
	for _, l := range p.Logins {
		switch {
		case !l.IsFailure || l.isPending():
		case l.Refusal == "":
			texts = append(texts, "sudo did not answer the password on "+l.Host)
		default:
			texts = append(texts, l.Refusal+" on "+l.Host)
		}
	}
	slices.Sort(texts)
	return texts
}

// whyWithheld returns why a login must not get the password any more, or nil.
func (p *passwordHistory) whyWithheld(l *loginHistory) error {
	if l.Refusal != "" {
		return fmt.Errorf("%w: %s", conn.ErrRefused, l.Refusal)
	}
	if p.IsAccepted {
		return nil
	}
	failures := p.describeFailures()
	isUnanswered := l.IsFailure && !l.isPending()
	if len(failures) < mostRefusals && !isUnanswered {
		return nil
	}
	return fmt.Errorf("%w: %s; etcdplay has stopped sending this password, so that the account is not locked: check the password, and start etcdplay again",
		conn.ErrRefused, strings.Join(failures, ", and "))
}

// mustWait reports whether another answer has to come before a login gets the password.
func (p *passwordHistory) mustWait(l *loginHistory) bool {
	if p.IsAccepted {
		return l.isPending() && time.Since(l.AcceptedAt) > acceptanceLasts
	}
	possibleFailures := 0
	for _, other := range p.Logins {
		isAwaited := other == l || time.Since(other.TurnBegan) < turnLasts
		if other.isPending() && isAwaited {
			return true
		}
		if other.isPending() || other.IsFailure {
			possibleFailures++
		}
	}
	return possibleFailures >= mostRefusals
}

// passwordTrial is one use of a password on one host.
type passwordTrial struct {
	answers               *SudoAnswers
	checksum, login, host string
}

func (a *SudoAnswers) newTrial(password []byte, login, host string) passwordTrial {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setUp()
	return passwordTrial{answers: a, checksum: secret.Salted(a.salt, string(password)), login: login, host: host}
}

// setUp completes the zero value. The caller has locked a.mu.
func (a *SudoAnswers) setUp() {
	if a.salt == "" {
		a.salt = rand.Text()
		a.passwords = map[string]*passwordHistory{}
	}
}

// update calls change while no other goroutine or process uses the histories.
func (t passwordTrial) update(change func(*passwordHistory, *loginHistory)) error {
	a := t.answers
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.synchronize(func() {
		if a.passwords[t.checksum] == nil {
			a.passwords[t.checksum] = &passwordHistory{Logins: map[string]*loginHistory{}}
		}
		p := a.passwords[t.checksum]
		if p.Logins[t.login] == nil {
			p.Logins[t.login] = &loginHistory{Host: t.host}
		}
		change(p, p.Logins[t.login])
	})
}

// awaitTurn returns nil when the host may get the password. The caller then has to call finish.
func (t passwordTrial) awaitTurn(ctx context.Context) error {
	for ctx.Err() == nil {
		var withheld error
		hasTurn := false
		err := t.update(func(p *passwordHistory, l *loginHistory) {
			withheld = p.whyWithheld(l)
			hasTurn = withheld == nil && !p.mustWait(l)
			if hasTurn {
				l.Process = os.Getpid()
				l.TurnBegan = time.Now()
			}
		})
		if err != nil {
			return err
		}
		if hasTurn || withheld != nil {
			return withheld
		}
		time.Sleep(turnInterval)
	}
	return t.explainDelay(ctx.Err())
}

// explainDelay returns the error for a caller that cannot wait any longer. PAM delays each refusal by seconds, and that
// must not make the hosts that wait for their turn look unreachable.
func (t passwordTrial) explainDelay(cause error) error {
	var failures []string
	err := t.update(func(p *passwordHistory, _ *loginHistory) {
		if !p.IsAccepted {
			failures = p.describeFailures()
		}
	})
	if err != nil {
		return err
	}
	if len(failures) > 0 {
		return fmt.Errorf("%w: %s, and no other host has accepted the password yet", conn.ErrRefused, strings.Join(failures, ", and "))
	}
	return fmt.Errorf("%w: %w", conn.ErrUnreachable, slowSudoError{cause})
}

// slowSudoError is a timeout on a host that has answered.
type slowSudoError struct{ cause error }

func (e slowSudoError) Error() string { return e.DescribeDelay() }
func (e slowSudoError) Unwrap() error { return e.cause }

// DescribeDelay is what check reports in place of a host that does not answer.
func (slowSudoError) DescribeDelay() string {
	return "sudo has not accepted the password in time; the password may be wrong"
}

// noteSending is called before the password is sent, so that it counts even if this process is killed.
func (t passwordTrial) noteSending() error {
	return t.update(func(_ *passwordHistory, l *loginHistory) { l.IsFailure = true })
}

// finish ends the turn. refusal is sudo's reason, if it has refused after it got the password.
func (t passwordTrial) finish(isAccepted bool, refusal string) error {
	return t.update(func(p *passwordHistory, l *loginHistory) {
		l.Process = 0
		switch {
		case isAccepted:
			p.IsAccepted = true
			l.IsFailure = false
			l.AcceptedAt = time.Now()
		case refusal != "":
			l.Refusal = refusal
			l.IsFailure = refusal != shellNotAllowed // sudo says that only after the right password
		}
	})
}
