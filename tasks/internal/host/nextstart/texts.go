package nextstart

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// checkText returns why etcd would refuse the value of a flag that takes any text on its command line.
// It finds that out only when it starts.
func checkText(flag, value string) error {
	switch choices := etcdflags.Choices(flag); {
	case choices != nil && !slices.Contains(choices, value):
		return errors.New("write one of " + strings.Join(choices, ", "))
	case flag == "auto-compaction-retention":
		return checkRetention(value)
	case flag == "listen-metrics-urls", flag == "listen-client-http-urls":
		return checkEach(value, checkListenURL)
	case flag == "feature-gates":
		return checkEach(value, checkGate)
	case flag == "cipher-suites":
		return checkEach(value, checkCipher)
	case flag == "log-outputs" && value != "default" && slices.Contains(strings.Split(value, ","), "default"):
		return errors.New("etcd accepts the value default only on its own; write stderr")
	case flag == "log-rotation-config-json" && !json.Valid([]byte(value)):
		return errors.New(`write JSON, such as {"maxsize": 100}`)
	case flag == "auth-token":
		return checkTokens(value)
	}
	return nil
}

// parseTokens returns the options for JWTs, or why etcd does not start with them.
func parseTokens(value string) (map[string]string, error) {
	options, err := signing.ParseTokenOptions(value)
	_, isMethod := signing.TokenKeys[options["sign-method"]]
	switch kind, _, _ := strings.Cut(value, ","); {
	case kind == "simple" || err != nil:
		return nil, err
	case kind != "jwt" || options["priv-key"]+options["pub-key"] == "":
		return nil, errors.New("write simple, or jwt with its options: jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256")
	case !isMethod:
		return nil, errors.New("sign-method has to be one of " + strings.Join(slices.Sorted(maps.Keys(signing.TokenKeys)), ", "))
	}
	if _, err := time.ParseDuration(cmp.Or(options["ttl"], "5m")); err != nil {
		return nil, errors.New("write ttl as a number with s, m or h")
	}
	return options, nil
}

// checkTokens also refuses the options with which etcd starts, and nobody stays logged in.
func checkTokens(value string) error {
	options, err := parseTokens(value)
	if options == nil {
		return err
	}
	if ttl, err := time.ParseDuration(options["ttl"]); err == nil && ttl < 5*time.Second {
		return errors.New("with a ttl below 5s, tokens expire before they are used, which locks all clients out")
	}
	if options["priv-key"] == "" {
		return errors.New("without priv-key, etcd signs no token, which locks all clients out")
	}
	return nil
}

func checkEach(list string, check func(string) error) error {
	return cmp.Or(lists.Map(strings.Split(list, ","), check)...)
}

func checkGate(gate string) error {
	_, value, _ := strings.Cut(gate, "=")
	if _, err := strconv.ParseBool(strings.TrimSpace(value)); err != nil && gate != "" {
		return errors.New("write each feature with true or false, such as InitialCorruptCheck=true,CompactHashCheck=true")
	}
	return nil
}

func checkRetention(value string) error {
	if n, err := strconv.Atoi(value); err == nil && n >= 0 {
		return nil
	}
	if d, err := time.ParseDuration(value); err == nil && d >= 0 {
		return nil
	}
	return errors.New("write a duration such as 30m or 24h (etcd has no unit for days), or a number of revisions for auto-compaction-mode=revision")
}

func checkListenURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case err == nil && (u.Scheme == "unix" || u.Scheme == "unixs"):
		return nil
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || u.Path != "":
		return errors.New("write URLs with scheme and port and without a path, such as http://127.0.0.1:2381")
	case u.Hostname() != "localhost" && net.ParseIP(u.Hostname()) == nil:
		return fmt.Errorf("etcd listens only on IP addresses and on localhost, not on %q", u.Hostname())
	}
	return nil
}

// checkCipher accepts what etcd does: Go's names, and those for ChaCha20 without the hash.
func checkCipher(name string) error {
	for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		if suite.Name == name || strings.HasSuffix(name, "_POLY1305") && suite.Name == name+"_SHA256" {
			return nil
		}
	}
	return fmt.Errorf("etcd does not know the cipher suite %q; write names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", name)
}
