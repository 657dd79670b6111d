package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevinburke/ssh_config"

	"github.com/etcdplay/etcdplay/engine/input"
)

// settings is what the OpenSSH client configuration says about one host: the values
// of each keyword, which is in lower case.
type settings map[string][]string

// first returns the first value of a keyword, "" if there is none.
func (s settings) first(keyword string) string {
	if values := s[keyword]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// readSettings returns the settings with which ssh would connect to the host. They are
// nil if there is no configuration. user and port may be empty.
//
// The ssh program is asked for them: only that reads all of the language, with Match,
// Include and the configuration of the whole machine.
func (c Config) readSettings(user, host string, port int) (settings, error) {
	args, exists, err := clientConfigArgs(c.SSHConfig)
	if err != nil || !exists {
		return nil, err
	}
	program, err := exec.LookPath("ssh")
	if err != nil {
		return readPlainConfig(c.SSHConfig, host)
	}
	args = append([]string{"-G"}, args...)
	if user != "" {
		args = append(args, "-l", user)
	}
	if port != 0 {
		args = append(args, "-p", strconv.Itoa(port))
	}
	return c.Shared.settle(program, args, host)
}

// clientConfigArgs returns the arguments that make ssh read this client configuration.
// ssh finds that of the user by itself, and only then reads that of the machine too.
// exists is false if there is nothing to read.
func clientConfigArgs(path string) (args []string, exists bool, err error) {
	if path == "" {
		return nil, false, nil
	}
	text, err := input.Read(input.SSHConfig, path)
	missing := errors.Is(err, os.ErrNotExist)
	if err != nil && !missing {
		return nil, false, err
	}
	if !bytes.Equal(text, input.Decode(text)) {
		return nil, false, fmt.Errorf("%s begins with a byte order mark, which ssh does not read: save it as UTF-8 without a byte order mark", path)
	}
	if path == filepath.Join(accountHome(), ".ssh", "config") {
		return nil, true, nil
	}
	return []string{"-F", path}, !missing, nil
}

// accountHome returns the home directory of the user's account. ssh uses it, whatever
// $HOME is.
func accountHome() string {
	u, err := user.Current()
	if err != nil {
		return ""
	}
	return u.HomeDir
}

// settleTimeout limits how long ssh may take to print its settings. It runs the
// commands of Match exec for that.
const settleTimeout = 30 * time.Second

// runSettle has ssh print the settings of a host.
func runSettle(program string, args []string, host string) (settings, error) {
	out, said, err := runLocal(program, append(slices.Clone(args), "--", host)...)
	if err != nil && strings.Contains(said, "jumphost loop") {
		// Host * with a ProxyJump also matches the jump host.
		out, said, err = runLocal(program, append(slices.Clone(args), "-o", "ProxyJump=none", "--", host)...)
	}
	if err != nil {
		return nil, fmt.Errorf("the SSH configuration cannot be read: %s", cmp.Or(said, err.Error()))
	}
	s := settings{}
	for line := range strings.Lines(out) {
		keyword, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		keyword = strings.ToLower(keyword)
		s[keyword] = append(s[keyword], value)
	}
	if s.first("hostname") == "" {
		return nil, fmt.Errorf("%s -G printed no hostname: %s", program, said)
	}
	return s, nil
}

// runLocal runs a program of this machine. said is its stderr in one line.
func runLocal(program string, args ...string) (out, said string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.WaitDelay = time.Second // a command of Match exec may go on
	err = cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("%s did not exit within %s", program, settleTimeout)
	}
	var lines []string
	for line := range strings.Lines(stderr.String()) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "Pseudo-terminal will not") {
			lines = append(lines, line)
		}
	}
	return stdout.String(), strings.Join(lines, "; "), err
}

// readPlainConfig reads a client configuration on a machine without the ssh program.
// It refuses what it would read differently than ssh.
func readPlainConfig(path, host string) (settings, error) {
	text, err := input.Read(input.SSHConfig, path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		word, _, _ := strings.Cut(strings.ToLower(line), " ")
		if word == "match" || !strings.HasPrefix(line, "#") && strings.Contains(line, "'") {
			return nil, fmt.Errorf("%s:%d: only the ssh program can read this line: install the OpenSSH client", path, i+1)
		}
	}
	file, err := ssh_config.DecodeBytes(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	s := settings{}
	for _, keyword := range []string{
		"HostName", "User", "Port", "IdentityFile", "CertificateFile", "IdentitiesOnly", "IdentityAgent",
		"UserKnownHostsFile", "HostKeyAlias", "ProxyJump", "ProxyCommand",
	} {
		values, err := file.GetAll(host, keyword)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if len(values) > 0 {
			s[strings.ToLower(keyword)] = values
		}
	}
	s["hostname"] = []string{strings.ReplaceAll(cmp.Or(s.first("hostname"), host), "%h", host)}
	return s, nil
}
