// Package textfile reads the files with credentials that arguments of tasks and inventories name. It must not know their formats.
package textfile

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/input"
)

// ReadCredential reads a password, a key or a certificate. arg is the name of the argument, for errors.
func ReadCredential(arg, path string) ([]byte, error) {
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
