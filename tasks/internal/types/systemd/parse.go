package systemd

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// parseDropin parses the content of a drop-in. systemd skips lines that it cannot parse
// and only logs them, so parseDropin returns an error for any such line.
func parseDropin(content string) ([]unittext.Setting, error) {
	if !utf8.ValidString(content) {
		return nil, errors.New("the content is not UTF-8 text")
	}
	for n, line := range strings.Split(content, "\n") {
		if i := strings.IndexFunc(line, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }); i >= 0 {
			return nil, fmt.Errorf("line %d of the content has the control character %q, which systemd may misread", n+1, line[i])
		}
	}
	settings, err := unittext.Parse(content)
	if err != nil {
		return nil, fmt.Errorf("the content is not a valid unit file: %w", err)
	}
	if !hasSection.MatchString(content) {
		return nil, errors.New("the content has no section; begin with one, such as [Service]")
	}
	return settings, nil
}

var hasSection = lazyregexp.New(`(?m)^[ \t]*\[`)

// execStarts returns the commands that ExecStart= has in a list of settings: the argv of
// each command after the last reset. reset reports whether there was one.
func execStarts(settings []unittext.Setting) (argvs [][]string, reset bool, err error) {
	for _, o := range settings {
		if o.Section != "Service" || o.Name != "ExecStart" {
			continue
		}
		words, err := unittext.Words(o.Value)
		if err != nil {
			return nil, reset, fmt.Errorf("in ExecStart=: %w", err)
		}
		if len(words) == 0 {
			argvs, reset = nil, true
			continue
		}
		argvs = append(argvs, words)
	}
	return argvs, reset, nil
}

// environmentOf returns the variables that Environment= has in a list of settings.
func environmentOf(settings []unittext.Setting) (map[string]string, error) {
	env := map[string]string{}
	for _, o := range settings {
		if o.Section != "Service" || o.Name != "Environment" {
			continue
		}
		words, err := unittext.Words(o.Value)
		if err != nil {
			return nil, fmt.Errorf("in Environment=: %w", err)
		}
		if len(words) == 0 {
			clear(env)
		}
		for _, w := range words {
			name, value, ok := strings.Cut(w, "=")
			if !ok || name == "" {
				return nil, fmt.Errorf("in Environment=, %q is not NAME=value; systemd would ignore it", w)
			}
			env[name] = value
		}
	}
	return env, nil
}
