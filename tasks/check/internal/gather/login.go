package gather

import (
	"errors"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// findRefusedLogin returns nil unless the error says that the host has answered.
func findRefusedLogin(err error) *facts.RefusedLogin {
	if !errors.Is(err, conn.ErrRefused) {
		return nil
	}
	key, isKey := errors.AsType[*ssh.HostKeyError](err)
	if !isKey {
		return &facts.RefusedLogin{}
	}
	login := &facts.RefusedLogin{KeyProblem: key.Reason, KeyType: key.Type, Fingerprint: key.Fingerprint, Address: key.Host}
	if key.KnownAs != "" {
		login.KnownAs, login.File = key.KnownAs, key.File
	}
	return login
}
