package scenario

import (
	"cmp"
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// Wrap returns the types as a scenario has them. Their tasks fail and crash as the rules say, and
// stand-ins answer their commands and requests. scrub removes secrets from the recorded calls.
func (s Sandbox) Wrap(types []*engine.Type, scrub func(string) string) (wrapped []*engine.Type) {
	in := &standIns{box: s, scrub: scrub}
	if box, err := sandbox.Open(string(s)); err == nil { // else Update fails for the first task
		in.hosts = box.Hosts()
	}
	for _, t := range types {
		wrapped = append(wrapped, t.WithDetour(func(_ context.Context, a engine.Access, next func(engine.Access) error) error {
			call := func() error { return next(a) }
			if t.ReachOf(a.Args).Replaceable {
				call = func() error { return in.replace(t, a, next) }
			}
			if a.Task != "" && (a.Applies || a.Observes && t.EffectOf(a.Args) == engine.Read) {
				return s.withFault(a.Task, call)
			}
			return call()
		}))
	}
	return wrapped
}

// withFault does the work of the task at an address, with the fault that a rule has for it.
func (s Sandbox) withFault(address string, work func() error) error {
	var rule Rule
	if err := s.Update(func(state *State) { rule = state.take(func(r Rule) bool { return r.concerns(address) }) }); err != nil {
		return engine.Definite(err)
	}
	switch rule.Kind {
	case Fail:
		return engine.Definite(errors.New(cmp.Or(rule.Text, "the scenario makes this task fail")))
	case Crash:
		_ = work() // nobody learns of its error any more
		fallthrough
	case CrashBefore:
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // a process may always signal itself
		select {}
	}
	return work()
}

// standIns answers commands and requests.
type standIns struct {
	box   Sandbox
	hosts []sandbox.Host
	scrub func(string) string
}

// replace calls a function of a type with stand-ins for its host's programs and for its URLs.
func (in *standIns) replace(t *engine.Type, a engine.Access, next func(engine.Access) error) error {
	if a.Verifies {
		return nil // a stand-in has no effect that could be seen
	}
	if a.Host != nil {
		a.Host = reader{a.Host, in}
	}
	if a.Hands != nil {
		a.Hands = host{a.Hands, in}
	}
	web := servers{in: in}
	defer web.close()
	if err := web.redirect(t, &a); err != nil {
		return engine.Definite(err)
	}
	return web.restoreURLs(next(a))
}

// answer records a call, and returns the rule for it. Without one, that is zero.
func (in *standIns) answer(c Call) (rule Rule, err error) {
	shown := Call{Line: in.steady(secret.Mask(in.scrub(c.Line)))}
	for _, d := range c.Details {
		shown.Details = append(shown.Details, in.steady(in.scrub(d)))
	}
	err = in.box.Update(func(s *State) {
		s.Calls = append(s.Calls, shown)
		rule = s.take(func(r Rule) bool { return r.answers(shown.Line) || r.answers(in.steady(c.Line)) })
	})
	return rule, err
}

// maskByName hides the value of a header or a variable whose name suggests a secret. It may be from a
// file of the site, which the run does not know to be one.
func maskByName(name, value string) string {
	if secret.IsName(name) || strings.EqualFold(name, "token") {
		return secret.Masked
	}
	return value
}

var lineEnds = strings.NewReplacer("\n", `\n`, "\r", `\r`)

// steady returns a text on one line, with the names of hosts for their addresses,
// which differ in each sandbox.
func (in *standIns) steady(text string) string {
	for _, h := range in.hosts {
		text = regexp.MustCompile(`\b`+regexp.QuoteMeta(h.Address)+`\b`).ReplaceAllLiteralString(text, h.Name)
	}
	return lineEnds.Replace(strings.TrimSpace(text))
}
