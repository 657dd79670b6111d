package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
)

// labFigures is what is measured on the hosts of the lab, and what could not be measured
// of any part.
type labFigures struct {
	Replace   []contender
	Weekly    weekly
	Upgrades  upgrades
	Snapshots snapshots
	Whole     whole
	Failed    map[string]string // by part
}

// resultsFile is where the process in the lab leaves its labFigures.
const resultsFile = "results.json"

// measureInside measures in the network of the lab, part after part. What a part has
// measured is kept, whatever happens to the others.
func measureInside(ctx context.Context, s setup) error {
	c, err := connect(s)
	if err != nil {
		return err
	}
	defer c.close()
	if err := writeInventory(s, "inventory.hcl", memberSettings, `, "http://0.0.0.0:4001"`); err != nil {
		return err
	}
	if err := writeInventory(s, "addresses.hcl", "", ""); err != nil {
		return err
	}
	f := labFigures{Failed: map[string]string{}}
	for _, p := range parts {
		if p.lab == nil || !s.has(p.name) {
			continue
		}
		clear(c.before) // each part has its own state to begin from
		f.note(p.name, func() error { return p.lab(ctx, c, s, &f) })
		b, err := json.Marshal(f)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(s.Lab, resultsFile), b, 0o600); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}
