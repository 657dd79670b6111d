package ssh

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Sudoers returns the sudoers lines for a host on which connections log in as this
// user and become root. They allow one command, a shell, which reads all scripts
// from the connection. With password, sudo asks for the password of the user.
//
// The lines are for sudo and for sudo-rs, which compares arguments literally and refuses
// the setting requiretty.
func Sudoers(user string, password bool) (string, error) {
	if !userPattern.MatchString(user) || len(user) > 256 || user == "ALL" {
		return "", fmt.Errorf("%q is not a valid user name for sudoers: %s", user, userRule)
	}
	switch first := user[0]; {
	case strings.Contains(user, `\`):
		user = escapeUser(user)
	case first < 'a' && first != '_': // aliases and keywords begin with a capital
		user = `"` + user + `"`
	}
	tag := "NOPASSWD: "
	if password {
		tag = ""
	}
	return fmt.Sprintf("%s ALL=(root) %s/bin/sh\n", user, tag), nil
}

// sudoError says that sudo refused to run the shell. It wraps conn.ErrRefused.
type sudoError struct{ stderr string }

const shellNotAllowed = "sudo does not allow this user to run a shell: add what \"etcdplay sudoers USER\" prints to the host's sudoers"

// sudoRefusals are the messages of sudo and of sudo-rs, by what they mean.
var sudoRefusals = []struct {
	pattern *lazyregexp.Regexp
	meaning string
}{
	{lazyregexp.New(`env: .*sudo`), "the host has no sudo: install it, or log in as root with become = \"none\""},
	{lazyregexp.New(`must have a tty`), "sudo requires a terminal: add \"Defaults:USER !requiretty\" to the host's sudoers"},
	{lazyregexp.New(`(?i)incorrect (password|authentication) attempt`), "sudo: wrong password"},
	{lazyregexp.New(`password is required|(?i)(authentication|interaction) is required|terminal is required`), "sudo requires a password: set become_password_env of the connection"},
	{lazyregexp.New(`not in the sudoers file|not allowed to execute|may not run|I'm afraid I can't do that`), shellNotAllowed},
}

// sudoMessage matches any message of sudo, also that of env if it does not find it.
var sudoMessage = lazyregexp.New(`sudo(-rs)?:|sudoers|env: .*sudo`)

func (e *sudoError) Error() string { return conn.ErrRefused.Error() + ": " + e.reason() }

func (e *sudoError) reason() string {
	for _, r := range sudoRefusals {
		if r.pattern.MatchString(e.stderr) {
			return r.meaning
		}
	}
	return "sudo: " + strings.TrimPrefix(prose.LastLine(e.stderr), "sudo: ")
}

func (e *sudoError) Unwrap() error { return conn.ErrRefused }

// promptReader passes on what it reads and looks for a prompt in it. It has the first
// prompt answered. A second one means that the password was wrong.
type promptReader struct {
	io.Reader
	prompt     []byte
	seen       int    // number of prompts so far
	tail       []byte // the newest bytes, which may hold the beginning of a prompt
	sendAnswer func() error
	refuse     func(error) // called at most once, with the reason
}

func (p *promptReader) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	p.tail = append(p.tail, b[:n]...)
	for {
		at := bytes.Index(p.tail, p.prompt)
		if at < 0 {
			break
		}
		p.tail = p.tail[at+len(p.prompt):]
		p.seen++
		var why error = &sudoError{"wrong password"}
		if p.seen == 1 {
			why = p.sendAnswer()
		}
		if why != nil {
			p.refuse(why)
			return n, io.EOF
		}
	}
	if keep := len(p.prompt); len(p.tail) > keep {
		p.tail = append(p.tail[:0], p.tail[len(p.tail)-keep:]...)
	}
	return n, err
}
