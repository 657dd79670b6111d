package memberlist

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine"
)

// HexID is an ID as texts and results show it: lower-case hex without leading zeros.
func HexID(id uint64) string { return strconv.FormatUint(id, 16) }

func parseHex(text string) (uint64, error) {
	return strconv.ParseUint(strings.TrimPrefix(strings.ToLower(text), "0x"), 16, 64)
}

// CanonicalID is an ID in the form of HexID. A text that is not an ID stays as it is.
func CanonicalID(text string) string {
	id, err := parseHex(text)
	if err != nil {
		return text
	}
	return HexID(id)
}

// ParseID reads the argument id of a task. Its error is an *engine.ArgError.
func ParseID(text string) (uint64, error) {
	id, err := parseHex(text)
	if err != nil || id == 0 {
		return 0, &engine.ArgError{Arg: "id", Text: fmt.Sprintf("%q is not a member ID. Write it as etcd prints it, in hex, for example 1609b5a3a078c227.", text)}
	}
	return id, nil
}

// CheckName checks the argument name of an addition.
func CheckName(name string) error {
	if name == "" || strings.ContainsAny(name, ",= \t\n\"") {
		return &engine.ArgError{Arg: "name", Text: fmt.Sprintf("%q cannot be a member name, because --initial-cluster lists members as name=url. Use letters, digits, dots and dashes.", name)}
	}
	return nil
}

// CheckPeerURLs checks the argument peer_urls by the rules of etcd.
func CheckPeerURLs(urls []string) error {
	if len(urls) == 0 {
		return &engine.ArgError{Arg: "peer_urls", Text: "A member needs at least one peer URL."}
	}
	for i, u := range urls {
		if slices.Contains(urls[:i], u) {
			return &engine.ArgError{Arg: "peer_urls", Text: fmt.Sprintf("%s is given twice.", u)}
		}
		if _, err := types.NewURLs([]string{u}); err != nil {
			return &engine.ArgError{Arg: "peer_urls", Text: fmt.Sprintf("%s is not a peer URL (%v). Write http://host:2380, without a path.", u, err)}
		}
	}
	return nil
}
