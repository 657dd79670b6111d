// Package factstest makes and records facts for tests. It must not know findings, and no released program links it.
package factstest

import (
	"encoding/json"
	"errors"
	"os"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// Append adds the facts to a file, as one line of JSON. It leaves out what no diagnosis reads and may be confidential:
// the free-form values of the inventory, the access to backups, and the names of keys.
func Append(file string, f facts.Facts) error {
	f, err := clone(f)
	if err != nil {
		return err
	}
	f.Client.Token = ""
	f.Client.Backups = nil
	for i := range f.InventoryHosts {
		f.InventoryHosts[i].Settings = nil
		f.InventoryHosts[i].Labels = nil
	}
	for _, h := range f.Hosts {
		if o := h.Outline(); o != nil {
			o.LastPut = nil
		}
	}
	for i := range f.KeyComparisons {
		c := &f.KeyComparisons[i]
		c.OnlySuspect.Names, c.OnlyKept.Names, c.Altered.Names, c.Undecided.Names = nil, nil, nil, nil
	}
	out, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	err = json.NewEncoder(out).Encode(f)
	return errors.Join(err, out.Close())
}

func clone(f facts.Facts) (copied facts.Facts, err error) {
	text, err := json.Marshal(f)
	if err != nil {
		return copied, err
	}
	err = json.Unmarshal(text, &copied)
	return copied, err
}
