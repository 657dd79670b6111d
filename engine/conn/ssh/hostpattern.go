package ssh

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the hash of hashed host names, chosen by OpenSSH
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// matches reports whether the line is for the host of this name, which is [host]:port
// for another port than 22.
func (e *knownHostsEntry) matches(name string) bool {
	matched := slices.ContainsFunc(e.patterns, func(p string) bool {
		return matchHashedName(p, name) || matchWildcard(strings.ToLower(p), strings.ToLower(name))
	})
	return matched && !e.excludes(name)
}

// excludes reports whether the line is certainly not for the host of this name.
func (e *knownHostsEntry) excludes(name string) bool {
	return slices.ContainsFunc(e.patterns, func(p string) bool {
		pattern, negated := strings.CutPrefix(p, "!")
		return negated && matchWildcard(strings.ToLower(pattern), strings.ToLower(name))
	})
}

func matchHashedName(pattern, name string) bool {
	if !strings.HasPrefix(pattern, "|1|") {
		return false
	}
	salt64, sum64, _ := strings.Cut(strings.TrimPrefix(pattern, "|1|"), "|")
	salt, err1 := base64.StdEncoding.DecodeString(salt64)
	sum, err2 := base64.StdEncoding.DecodeString(sum64)
	if err1 != nil || err2 != nil {
		return false
	}
	mac := hmac.New(sha1.New, salt)
	mac.Write([]byte(name))
	return hmac.Equal(mac.Sum(nil), sum)
}

// matchWildcard matches as OpenSSH does: * and ? also match dots and colons.
func matchWildcard(pattern, s string) bool {
	switch {
	case pattern == "":
		return s == ""
	case pattern[0] == '*':
		return matchWildcard(pattern[1:], s) || s != "" && matchWildcard(pattern, s[1:])
	}
	return s != "" && (pattern[0] == '?' || pattern[0] == s[0]) && matchWildcard(pattern[1:], s[1:])
}

func checkPattern(p string) error {
	if salt, _, hashed := strings.Cut(strings.TrimPrefix(p, "|1|"), "|"); strings.HasPrefix(p, "|") {
		if _, err := base64.StdEncoding.DecodeString(salt); !strings.HasPrefix(p, "|1|") || !hashed || err != nil {
			return errors.New("the hashed host name is not valid")
		}
		return nil
	}
	p = strings.TrimPrefix(p, "!")
	if p == "" || p[0] == '[' && !strings.Contains(p, "]:") {
		return fmt.Errorf("host pattern %q is not valid", p)
	}
	return nil
}
