package keys

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

func listType() *engine.Type {
	return engine.Define(engine.Spec[listArgs, listing, listResults]{
		Name: "etcd_keys",
		Doc:  "Lists the keys that begin with a prefix, with the inventory's TLS settings and credentials. Values are neither shown nor recorded.",
		Example: `task "etcd_keys" "members" {
  prefix = "/service/shop/members/"
}`,
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: 10 * time.Minute, Declares: []string{"prefix"},
		Usual: engine.Usual{Seconds: 0.1, Unsure: true},
		Check: func(a listArgs) error { return checkNoWildcard(a.Prefix) },
		Observe: func(ctx context.Context, l engine.Look, a listArgs) (listing, error) {
			return readListing(ctx, l, a.Prefix)
		},
		Plan: planList, Report: reportList,
	})
}

type listArgs struct {
	Prefix string `play:"prefix,required,nosecret" doc:"The text with which the keys begin, such as /service/. It has no wildcards. An empty prefix selects all keys."`
}

type listResults struct {
	Count  int       `play:"count" doc:"The number of keys."`
	Leased int       `play:"leased" doc:"The number of those keys that have a lease, which means that a client is probably still running."`
	Keys   *[]string `play:"keys" doc:"The names, sorted. It is null if they take more than 1 MB, so that no loop works on only a part. A name that is not text is in quotes, with Go's escapes."`
}

// mostNameBytes limits the names in a listing, which the run journal records.
const mostNameBytes = 1_000_000

// listing is the keys below a prefix at one revision.
type listing struct {
	Revision int64 `json:"revision"`
	Count    int   `json:"count"`
	Leased   int   `json:"leased"`

	firstLeased string
	names       []string // of the first keys, up to mostNameBytes
}

func checkNoWildcard(prefix string) error {
	if strings.Contains(prefix, "*") {
		return &engine.ArgError{Arg: "prefix", Text: "This prefix has no wildcards. Remove the * and all that follows it."}
	}
	return nil
}

// openPrefix connects to the inventory's cluster, for the keys below a prefix.
func openPrefix(ctx context.Context, l engine.Look, prefix string) (*keysource.Cluster, error) {
	session, err := examine.OpenSession(ctx, l)
	return &keysource.Cluster{Session: session, Pattern: keyset.Below([]byte(prefix))}, err
}

func readListing(ctx context.Context, l engine.Look, prefix string) (s listing, err error) {
	live, err := openPrefix(ctx, l, prefix)
	if err != nil {
		return s, err
	}
	if s.Revision, err = live.ReadRevision(ctx); err != nil {
		return s, err
	}
	nameBytes := 0
	for key, err := range live.ReadKeys(ctx, s.Revision) {
		if err != nil {
			return listing{}, err
		}
		s.Count++
		if key.Leased && s.Leased == 0 {
			s.firstLeased = keyset.Show(key.Name)
		}
		if key.Leased {
			s.Leased++
		}
		if nameBytes += len(key.Name); nameBytes <= mostNameBytes {
			s.names = append(s.names, spellName(key.Name))
		}
	}
	return s, nil
}

// spellName returns a name as it is, unless a playbook's strings cannot hold it unchanged.
func spellName(name []byte) string {
	text := string(name)
	if isText(text) {
		return text
	}
	return keyset.Show(name)
}

// isText reports whether a playbook's strings can hold these bytes unchanged.
func isText(text string) bool { return utf8.ValidString(text) && cty.NormalizeString(text) == text }

func planList(p engine.Planning, a listArgs, s listing) (engine.Planned, listResults) {
	if !p.Observed {
		return engine.Planned{Summary: "lists keys"}, listResults{}
	}
	return engine.Planned{Summary: describeKeys(s.Count, a.Prefix)}, reportList(a, s)
}

func describeKeys(count int, prefix string) string {
	if prefix == "" {
		return prose.Count(count, "key")
	}
	return fmt.Sprintf("%s below %s", prose.Count(count, "key"), keyset.Show([]byte(prefix)))
}

func reportList(_ listArgs, s listing) listResults {
	r := listResults{Count: s.Count, Leased: s.Leased}
	if len(s.names) == s.Count {
		r.Keys = new(append([]string{}, s.names...))
	}
	return r
}
