// Package notify sends notices about runs to the URLs that an inventory names. It knows how a
// notice is written and delivered. It must not know how a run works, and nothing in it can
// delay or fail one: Send returns at once, and what was not delivered is only reported.
//
// A URL may be a secret, so no error of this package contains one.
//
// Begin reading at New and Sender.Send.
package notify

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"text/template"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Sender sends notices.
type Sender struct {
	targets []target
	clean   func(string) string
	limits  limits
	sending sync.WaitGroup

	mu     sync.Mutex
	failed []error
}

// target is a notify block.
type target struct {
	engine.Notice
	url  string
	body *template.Template // nil for the templates json and slack
}

// New returns a sender for the notify blocks of an inventory, and why some of them cannot send
// anything. getenv reads an environment variable; clean removes secrets from a text.
func New(notices []engine.Notice, getenv, clean func(string) string) (*Sender, []error) {
	s := &Sender{clean: clean, limits: usual}
	var problems []error
	for _, n := range notices {
		t, err := newTarget(n, getenv)
		if err != nil {
			problems = append(problems, fmt.Errorf("notification to %q: %w", n.Name, err))
			continue
		}
		s.targets = append(s.targets, t)
	}
	return s, problems
}

func newTarget(n engine.Notice, getenv func(string) string) (t target, err error) {
	t = target{Notice: n, url: n.URL}
	from := "url"
	switch {
	case n.URLEnv != "":
		t.url, from = getenv(n.URLEnv), "the variable "+n.URLEnv
	case n.URLFile != "":
		text, err := input.Read(input.Key, n.URLFile)
		if err != nil {
			return t, fmt.Errorf("cannot read the URL: %w", err)
		}
		t.url, from = string(text), n.URLFile
	}
	if t.url = strings.TrimSpace(t.url); t.url == "" {
		return t, fmt.Errorf("%s is not set, or empty", from)
	}
	if u, err := url.Parse(t.url); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" {
		return t, fmt.Errorf("%s does not contain an http or https URL", from)
	}
	if n.Template != "json" && n.Template != "slack" {
		t.body, err = readTemplate(n.Template)
	}
	return t, err
}

// URLs returns the URLs that notices are sent to, to remove them from other texts.
func (s *Sender) URLs() []string {
	return lists.Map(s.targets, func(t target) string { return t.url })
}

// Send begins to send a notice to every URL that gets those of its event, and returns at once.
func (s *Sender) Send(m Message) { s.sendTo(m.Event, m) }

// SendRecovery is Send for the notice that a failure has ended. It goes to the URLs that get failures, whatever its event.
func (s *Sender) SendRecovery(m Message) { s.sendTo("failure", m) }

func (s *Sender) sendTo(event string, m Message) {
	for _, t := range s.targets {
		if !slices.Contains(t.On, event) {
			continue
		}
		s.sending.Go(func() {
			body, err := t.write(m.fields(s.clean))
			if err == nil && len(body) > 0 {
				err = s.limits.deliver(t.url, body)
			}
			if err != nil {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.failed = append(s.failed, errors.New(s.clean(fmt.Sprintf("notification to %q: %v", t.Name, err))))
			}
		})
	}
}

// Wait waits until every notice is delivered or given up, which takes two minutes at most. It
// returns why notices were not delivered.
func (s *Sender) Wait() []error {
	s.sending.Wait()
	return s.failed
}
