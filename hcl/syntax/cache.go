package syntax

import (
	"bytes"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
)

// Cache keeps the last tree of each file, for a program that loads a playbook again after each edit. The zero
// Cache is empty, and a nil one keeps nothing. It must not be used by several goroutines at once.
type Cache struct {
	files map[string]*File
}

// Parse is the function Parse, without the work if the file had the same text the last time.
func (c *Cache) Parse(filename string, src []byte) (*File, engine.Diagnostics) {
	if c == nil {
		return Parse(filename, src)
	}
	kept := c.files[filename]
	if kept == nil || !bytes.Equal(kept.Source, src) {
		var found engine.Diagnostics
		if kept, found = Parse(filename, src); kept == nil {
			return nil, found
		}
		if c.files == nil {
			c.files = map[string]*File{}
		}
		c.files[filename] = kept
	}
	file := *kept
	file.sharesBody = true
	return &file, nil
}

// ownBody gives a file from a Cache a tree of its own, which may be changed.
func (f *File) ownBody() {
	if !f.sharesBody {
		return
	}
	shared := f.Includes()
	parsed, _ := hclsyntax.ParseConfig(f.Source, f.Name, hcl.InitialPos) // it was parsed before
	f.Body, f.sharesBody = parsed.Body.(*hclsyntax.Body), false
	for _, fragment := range f.fragments {
		fragment.include = f.Includes()[slices.Index(shared, fragment.include)]
	}
}
