package keys

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func valueType() *engine.Type {
	return engine.Define(engine.Spec[valueArgs, valueResults, valueResults]{
		Name: "etcd_key_value",
		Doc: "Reads the value of one key, with the inventory's TLS settings and credentials. A missing key is a result, not an error. " +
			"A resumed run gets the same value: it reads a sensitive one from etcd's history, until that is compacted.",
		Example: `task "etcd_key_value" "network" {
  key       = "/coreos.com/network/config"
  sensitive = false
}`,
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Declares: []string{"key"},
		Usual: engine.Usual{Seconds: 0.1},
		Check: checkValue, SensitiveOf: sensitiveOfValue, Observe: observeValue, Recall: recallValue, Plan: planValue,
		Report: func(_ valueArgs, r valueResults) valueResults { return r },
	})
}

type valueArgs struct {
	Key       string `play:"key,required,nosecret" doc:"The key. A name that is not text is in quotes, with Go's escapes."`
	Base64    bool   `play:"base64" doc:"Return the value in base64. Without this, a value that is not text is an error." default:"false"`
	Sensitive *bool  `play:"sensitive" doc:"Whether the value is sensitive, and so is neither shown nor recorded." default:"true"`
}

type valueResults struct {
	Exists   bool    `play:"exists" doc:"Whether the key exists."`
	Value    *string `play:"value" json:"-" doc:"Its value; null if the key does not exist. It is sensitive, unless sensitive = false."`
	Revision int64   `play:"mod_revision" doc:"The revision of its last write; 0 if the key does not exist."`
	Leased   bool    `play:"leased" doc:"Whether the key has a lease."`
}

func (a valueArgs) name() []byte { return keyset.ParseKey(a.Key).Prefix() }

func checkValue(a valueArgs) error {
	if len(a.name()) == 0 {
		return &engine.ArgError{Arg: "key", Text: "A key cannot be empty."}
	}
	return nil
}

func sensitiveOfValue(a valueArgs) []string {
	if plans.ValueOr(a.Sensitive, true) {
		return []string{"value"}
	}
	return nil
}

func observeValue(ctx context.Context, l engine.Look, a valueArgs) (valueResults, error) {
	key, err := readKey(ctx, l, a, 0)
	if err != nil {
		return valueResults{}, err
	}
	return a.resultsOf(key)
}

// recallValue reads the version of the key that the run has seen, because the run itself may have overwritten it.
func recallValue(ctx context.Context, l engine.Look, a valueArgs, recorded valueResults) (valueResults, error) {
	for _, revision := range []int64{0, recorded.Revision} { // the current version outlives a compaction of its revision
		key, err := readKey(ctx, l, a, revision)
		if err != nil && !errors.Is(err, keysource.ErrNotInHistory) {
			return valueResults{}, err
		}
		if key.Modified == recorded.Revision {
			return a.resultsOf(key)
		}
	}
	return valueResults{}, fmt.Errorf("the key %s has changed, and etcd no longer has its value of revision %d", keyset.Show(a.name()), recorded.Revision)
}

// readKey returns the key at a revision; 0 means now. A key that does not exist has no name.
func readKey(ctx context.Context, l engine.Look, a valueArgs, revision int64) (keyset.Key, error) {
	live, err := openPrefix(ctx, l, a.Key)
	if err != nil {
		return keyset.Key{}, err
	}
	live.Pattern = keyset.ParseKey(a.Key)
	var found keyset.Key
	for key, err := range live.ReadKeys(ctx, revision) {
		if err != nil {
			return keyset.Key{}, err
		}
		found = key
	}
	return found, nil
}

func (a valueArgs) resultsOf(key keyset.Key) (valueResults, error) {
	value := string(key.Value)
	switch {
	case len(key.Name) == 0:
		return valueResults{}, nil
	case a.Base64:
		value = base64.StdEncoding.EncodeToString(key.Value)
	case !isText(value):
		return valueResults{}, fmt.Errorf("the value of %s is not UTF-8 text in normal form (NFC), so a playbook cannot hold it unchanged; set base64 = true", keyset.Show(key.Name))
	}
	return valueResults{Exists: true, Value: &value, Revision: key.Modified, Leased: key.Leased}, nil
}

func planValue(p engine.Planning, a valueArgs, r valueResults) (engine.Planned, valueResults) {
	switch {
	case p.Unknown["key"]:
		return engine.Planned{Summary: "the value of a key"}, r
	case p.Observed && !r.Exists:
		return engine.Planned{Summary: keyset.Show(a.name()) + " does not exist"}, r
	}
	return engine.Planned{Summary: "the value of " + keyset.Show(a.name())}, r
}
