package redact

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// class says where a secret is masked. Masking the password "etcd" in host names, paths and advice would make a run
// impossible to resume, and would tell every reader the password. Secrets that are not strong are called ordinary.
// All classes are masked in marked values, in text from outside, and in their encoded forms.
type class int

const (
	strongSecret class = iota // is masked everywhere
	simpleSecret              // is a short word or number; it stays in paths, IDs and times
	publicSecret              // occurs in a public name or in etcdplay's words; it stays in all of etcdplay's own text
)

// ownWords are the frequent words of etcdplay's messages and results. A word that is part of another is not listed.
//
//go:embed words.txt
var ownWords string

var (
	simpleForm = lazyregexp.New(`^(?:[A-Za-z][a-z]{1,11}\d{0,2}|\d{1,8})$`)
	// identifier matches an absolute path, a hexadecimal ID, a run ID or a time.
	identifier = lazyregexp.New(`(?:^|[\s"'=(,\[])/[\w.-][\w./@+-]*|\b[0-9a-f]{15,}\b|\d{8}T\d{6}Z(?:-[0-9a-f]+)?|\d{4}-\d\d-\d\dT[\d:.]+`)
	// word matches a word, or a whole name or path.
	word = lazyregexp.New(`[\w/-]+(?:\.[\w/-]+)*`)
)

// classify returns the class of a secret; "" stands for an encoded form. The caller holds the lock.
func (s *Scrubber) classify(plain string) class {
	switch {
	case plain == "":
		return strongSecret
	case len(plain) < minSecret:
		return publicSecret
	case s.names == nil: // the caller does not tell its own text from other text
		return strongSecret
	case strings.Contains(ownWords, plain) && !strings.ContainsAny(plain, " \n"):
		return publicSecret
	}
	for name := range s.names {
		if strings.Contains(name, plain) {
			return publicSecret
		}
	}
	if simpleForm.MatchString(plain) {
		return simpleSecret
	}
	return strongSecret
}

// AddNames declares that the names, addresses and paths of a cluster and its hosts are public, and so are the others.
// From then on, String leaves a secret that occurs in them or in etcdplay's own words. The caller must therefore pass
// text from outside through Known or Message, and plans through MaskPlan. A run does that for its events and run journal.
func (s *Scrubber) AddNames(c engine.Cluster, hosts []engine.HostSpec, others ...string) {
	names := []string{c.Name, c.ID, c.Token, c.Unit, c.Dropin, c.EnvFile, c.DataDir, c.User, c.Group, c.Auth.Username}
	names = slices.Concat(names, c.Endpoints, others)
	for _, setup := range c.Setups {
		names = append(names, setup.Unit, setup.EnvFile, setup.DataDir, setup.User, setup.Group)
	}
	for _, destination := range c.Backups {
		names = append(names, destination.Name, destination.Directory)
	}
	for _, h := range hosts {
		m := h.Member
		names = append(names, h.Name, h.Address, h.Unit, h.Connection.User, m.Name)
		names = append(names, slices.Concat(m.PeerURLs, m.ClientURLs, m.ListenPeerURLs, m.ListenClientURLs)...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.names == nil {
		s.names = map[string]bool{}
	}
	for _, name := range names {
		s.names[secret.Mask(name)] = true // the password in a URL is not public
	}
	s.rebuild()
}

// AddProgram adds the public names and the sensitive variables of a program.
func AddProgram(s *Scrubber, p *engine.Program) {
	names := []string{p.Name, p.File}
	for _, in := range p.Inputs {
		s.AddInput(in)
		names = append(names, in.Name)
	}
	for _, ph := range p.Phases {
		names = append(names, ph.Name)
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			names = append(names, t.Name)
		}
	}
	s.AddNames(p.Cluster, p.Hosts, names...)
}

// addShort adds a sensitive string of three bytes, which Add ignores. It is masked only in text from outside.
// Nearly every text contains a string that is shorter still.
func (s *Scrubber) addShort(v cty.Value) {
	if v == cty.NilVal || !v.IsMarked() {
		return
	}
	v, _ = v.Unmark()
	if !isText(v) || len(v.AsString()) != minSecret-1 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(v.AsString())
	s.rebuild()
}

func isText(v cty.Value) bool { return v.Type() == cty.String && v.IsKnown() && !v.IsNull() }

// Own masks the known secrets in a text that etcdplay has written itself.
func Own(s *Scrubber, text string) string {
	r := s.current()
	return maskExcept(identifier, r.strong.mask(text), r.simple.mask)
}

// maskExcept applies mask to the parts of text that spared does not match.
func maskExcept(spared *lazyregexp.Regexp, text string, mask func(string) string) string {
	if mask(text) == text {
		return text
	}
	var b strings.Builder
	at := 0
	for _, m := range spared.FindAllStringSubmatchIndex(text, -1) {
		b.WriteString(mask(text[at:m[0]]) + text[m[0]:m[1]])
		at = m[1]
	}
	return b.String() + mask(text[at:])
}

// outside masks a text from outside if it contains an ordinary secret. Any other text is left to String.
func (s *Scrubber) outside(text string) string {
	r := s.current()
	if r.ordinary.mask(text) == text {
		return text
	}
	text = r.strong.mask(text) // first, because it may contain an ordinary secret
	masked, complete := r.ordinary.mask(text), r.ordinary.mask(secret.MaskFile(text))
	if secret.MaskFile(masked) != complete { // the name or the form that reveals another secret would be lost
		return complete
	}
	return masked // so a diff can still show that another secret changes
}

// noteEchoes remembers the words with an ordinary secret in those results that are from outside. A host name
// or a path that etcdplay knew before does not become a secret because a command prints it too.
func (s *Scrubber) noteEchoes(t *engine.Type, results cty.Value) {
	ordinary := s.current().ordinary
	plain, _ := results.UnmarkDeep()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.echoed == nil {
		s.echoed = map[string]bool{}
	}
	for path, v := range cty.DeepValues(plain) {
		if !isText(v) || ordinary.mask(v.AsString()) == v.AsString() {
			continue
		}
		for _, m := range word.FindAllStringSubmatch(v.AsString(), -1) {
			masked := ordinary.mask(m[0])
			_, isNoted := s.echoed[m[0]]
			switch {
			case masked == secret.Masked && isOutsideResult(t, path): // the secret itself
				s.echoed[m[0]] = true
			case masked != m[0] && !isNoted:
				s.echoed[m[0]] = isOutsideResult(t, path) && !s.names[m[0]]
			}
		}
	}
}

// Derived masks the ordinary secrets in a text that a playbook has computed, perhaps from a command's output.
// Such results have no marks, so they are recognized by their words.
func Derived(s *Scrubber, text string) string {
	text = input.Restore(text)
	if s == nil {
		return text
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	r := s.replacers
	if len(s.echoed) == 0 || r.ordinary.mask(text) == text {
		return text
	}
	return word.ReplaceAllStringFunc(secret.Mask(r.strong.mask(text)), func(w string) string {
		if !s.echoed[w] {
			return w
		}
		return r.ordinary.mask(w)
	})
}
