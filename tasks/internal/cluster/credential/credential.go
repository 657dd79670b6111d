// Package credential reads the password and the keys that an inventory names for etcd's clients. It must not know how
// they are used.
package credential

import (
	"fmt"
	"os"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
)

// Read reads a file that the inventory names in a tls or an auth block. It
// removes a byte order mark and converts UTF-16, which some editors write. Except in a
// password, it also removes spaces around lines, which copies from YAML have. arg is the name
// of the argument, for errors.
func Read(arg, path string) ([]byte, error) {
	kind := input.Key
	if arg == "password_file" {
		kind = input.Password
	}
	text, err := input.Read(kind, path)
	if err != nil {
		return nil, fmt.Errorf("%w (%s)", err, arg)
	}
	return text, nil
}

// Password reads the password of etcd's user. It is "" without a user.
func Password(auth engine.Auth) (string, error) {
	switch {
	case auth.Username == "":
		return "", nil
	case auth.PasswordEnv != "":
		p, ok := os.LookupEnv(auth.PasswordEnv)
		if !ok || p == "" {
			return "", fmt.Errorf("the password of etcd's user %s is read from the environment variable %s, which is not set", auth.Username, auth.PasswordEnv)
		}
		return p, nil
	case auth.PasswordFile != "":
		text, err := Read("password_file", auth.PasswordFile)
		if err != nil {
			return "", fmt.Errorf("the password of etcd's user %s: %w", auth.Username, err)
		}
		p := strings.TrimRight(string(text), "\r\n")
		switch {
		case p == "":
			return "", fmt.Errorf("the password of etcd's user %s is read from %s, which is empty", auth.Username, auth.PasswordFile)
		case strings.ContainsRune(p, 0):
			return "", fmt.Errorf("the password of etcd's user %s: %s (password_file) contains NUL bytes, like UTF-16 without a byte order mark; save it as UTF-8", auth.Username, auth.PasswordFile)
		}
		return p, nil
	}
	return "", fmt.Errorf("the inventory has etcd's user %s, but neither password_env nor password_file", auth.Username)
}
