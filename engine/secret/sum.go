package secret

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"
)

// SaltedPrefix begins a Sum as it is recorded.
const SaltedPrefix = "salted:"

// rounds make a guess some thousand times as expensive as with a bare SHA-256, and take a millisecond.
const rounds = 4096

// Sum is the SHA-256 of a file that may have a secret, in hex; "" if there is no file. Its JSON form is
// salted, so two of them are compared with Is.
type Sum string

// MarshalJSON returns the sum with a new salt.
func (s Sum) MarshalJSON() ([]byte, error) {
	if s == "" || strings.HasPrefix(string(s), SaltedPrefix) {
		return json.Marshal(string(s))
	}
	salt := strings.ToLower(rand.Text())
	return json.Marshal(SaltedPrefix + salt + ":" + Salted(salt, string(s)))
}

// Is reports whether a sum, which may be from a journal, is that which was computed now.
func (s Sum) Is(now Sum) bool {
	rest, salted := strings.CutPrefix(string(s), SaltedPrefix)
	if !salted {
		return s == now
	}
	salt, sum, _ := strings.Cut(rest, ":")
	return now != "" && Salted(salt, string(now)) == sum
}

// Salted returns a checksum of a text that cannot be looked up without the salt.
func Salted(salt, text string) string {
	key, err := pbkdf2.Key(sha256.New, text, []byte("etcdplay checksum "+salt), rounds, 16)
	if err != nil {
		panic("secret: " + err.Error()) // only for lengths that FIPS forbids
	}
	return hex.EncodeToString(key)
}
