// Package bugreport writes a run as an archive for other people: everything that they need to
// reproduce it, without secrets and with other names. It reads such archives, whoever made them. It must
// not know how a run is reproduced.
//
// Begin with Content, Content.Write and Extract.
package bugreport

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// Version is the format of the archives that this package writes. It reads all up to this one.
const Version = 1

// Content is what a bug report is made from.
type Content struct {
	Run      string // its ID
	Etcdplay string // the version that writes the report
	Summary  string // for people
	Journal  []json.RawMessage
	Plan     []byte            // the saved plan; nil if there is none
	Files    map[string][]byte // that the run has read, by path
	Public   map[string]bool   // paths of those that come with the program
	Secrets  *runs.Scrubber    // what is known to be secret
	Names    *Names            // nil keeps all names
}

// Entry is a file of a written archive.
type Entry struct {
	Name string `json:"name"`
	Size int    `json:"size"`
	What string `json:"what"`
}

// manifest is the first file of an archive.
type manifest struct {
	Version  int             `json:"etcdplay_bug_report"`
	Etcdplay string          `json:"etcdplay"`
	Run      string          `json:"run"`
	Files    []manifestEntry `json:"files"`
}

type manifestEntry struct {
	Name   string `json:"name"`
	Path   string `json:"path,omitempty"` // of a file that the run has read, as the journal names it
	SHA256 string `json:"sha256"`
}

// Names of files in an archive.
const (
	manifestName = "bug-report.json"
	summaryName  = "README.txt"
	journalName  = "journal"
	planName     = "plan.json"
	filesDir     = "files/"
)

// Write writes the archive and returns what is in it. It fails if a name or a secret would be left.
func (c *Content) Write(w io.Writer) ([]Entry, error) {
	if c.Names != nil {
		c.scan()
	}
	files, entries, err := c.files()
	if err != nil {
		return nil, err
	}
	m := manifest{Version: Version, Etcdplay: c.Etcdplay, Run: c.Run, Files: entries}
	head, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return nil, err
	}
	files[manifestName] = append(head, '\n')
	if err := c.check(files); err != nil {
		return nil, err
	}
	zip := gzip.NewWriter(w)
	archive := tar.NewWriter(zip)
	var listed []Entry
	for _, e := range slices.Concat([]manifestEntry{{Name: manifestName}}, entries) {
		name, data := e.Name, files[e.Name]
		// The time of the report would say where in the world its author is, and the run has one.
		h := &tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), ModTime: time.Unix(0, 0), Format: tar.FormatPAX}
		if err := archive.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := archive.Write(data); err != nil {
			return nil, err
		}
		what := describe(name)
		if c.isPublic(data) {
			what = "a file that comes with etcdplay"
		}
		listed = append(listed, Entry{name, len(data), what})
	}
	return listed, errors.Join(archive.Close(), zip.Close())
}

func describe(name string) string {
	switch name {
	case manifestName:
		return "versions, and a checksum of each file"
	case summaryName:
		return "what has happened"
	case journalName:
		return "everything that the run did, without secrets and without the output of commands"
	case planName:
		return "the plan of the run"
	}
	return "a file that the run has read, without comments"
}

// scan finds the names in all texts.
func (c *Content) scan() {
	for _, p := range c.Journal {
		c.Names.Scan(string(p))
		var l struct {
			User, By string
		}
		_ = json.Unmarshal(p, &l) // the journal was read before, so these are there or not
		c.Names.Add(User, l.User)
		c.Names.Add(User, l.By)
	}
	c.Names.Scan(string(c.Plan))
	for path, src := range c.Files {
		if !c.Public[path] {
			c.Names.AddPath(path)
			c.Names.Scan(string(src))
		}
	}
}

// text returns a text without secrets and names.
func (c *Content) text(s string) string {
	s = withoutSecrets(strings.ReplaceAll(secret.Mask(c.Secrets.Known(s)), "="+secret.Masked, "="+leftOut))
	if c.Names != nil {
		s = c.Names.Replace(s)
	}
	return s
}

// files returns the files of the archive by name, and their entries in order.
func (c *Content) files() (map[string][]byte, []manifestEntry, error) {
	files := map[string][]byte{summaryName: []byte(c.text(c.Summary))}
	entries := []manifestEntry{{Name: summaryName}, {Name: journalName}}
	var lines []json.RawMessage
	for _, p := range c.Journal {
		l, err := c.document(p)
		if err != nil {
			return nil, nil, err
		}
		lines = append(lines, l)
	}
	files[journalName] = journal.Save(lines)
	if c.Plan != nil {
		f, err := planfile.Read(c.Plan)
		if err == nil {
			f, err = f.Edited(c.document)
		}
		if err == nil {
			files[planName], err = f.Write()
		}
		if err != nil {
			return nil, nil, err
		}
		entries = append(entries, manifestEntry{Name: planName})
	}
	for i, name := range slices.Sorted(maps.Keys(c.Files)) {
		src := c.Files[name]
		e := manifestEntry{Path: name}
		if !c.Public[name] {
			if path.Ext(name) == ".hcl" {
				src = withoutComments(src)
			}
			src, e.Path = []byte(c.text(string(src))), c.text(name)
		}
		e.Name = fmt.Sprintf("%s%d-%s", filesDir, i+1, path.Base(e.Path))
		files[e.Name] = src
		entries = append(entries, e)
	}
	for i, e := range entries {
		entries[i].SHA256 = fmt.Sprintf("%x", sha256.Sum256(files[e.Name]))
	}
	return files, entries, nil
}

// document returns a JSON document without secrets and names.
func (c *Content) document(src []byte) ([]byte, error) {
	dec := json.NewDecoder(bytes.NewReader(src))
	dec.UseNumber()
	var doc map[string]any
	if err := dec.Decode(&doc); err != nil {
		return nil, err
	}
	dropKeys(doc)
	dropSums(doc, false)
	return prose.JSON(clean(doc, c.text))
}

// dropKeys removes keys from a line of a journal: with them, secrets could be guessed and hosts
// recognized.
func dropKeys(line map[string]any) {
	if line["t"] == "run" {
		delete(line, "key")
		delete(line, "approvals")
	}
	for _, field := range []string{"inputs", "contacts"} {
		list, _ := line[field].([]any)
		for _, e := range list {
			if e, ok := e.(map[string]any); ok {
				delete(e, "hmac")
				if field == "contacts" {
					delete(e, "key")
				}
			}
		}
	}
}

// sum matches a checksum of a file, bare or salted.
var sum = lazyregexp.New(`^(?:(?:sha256:)?[0-9a-f]{64}|` + secret.SaltedPrefix + `.*)$`)

// dropSums removes the checksums of files from a document. The report has these files without their secrets,
// or they are the same at every site but for these, so a secret could be guessed. The checksums that a user has
// given stay, and so do those in arguments.
func dropSums(v any, within bool) any {
	switch v := v.(type) {
	case string:
		if within && sum.MatchString(v) {
			return leftOut
		}
	case []any:
		for i := range v {
			v[i] = dropSums(v[i], within)
		}
	case map[string]any:
		for name, e := range v {
			v[name] = dropSums(e, within || slices.Contains([]string{"state", "results", "details", "inventory", "digest", "templates"}, name))
		}
	}
	return v
}

// check refuses an archive in which a name, an address or a secret is left, in whatever way it came there.
func (c *Content) check(files map[string][]byte) error {
	var left []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text := string(files[name])
		if c.Secrets.Known(text) != text {
			left = append(left, "a secret in "+name)
		}
		if c.Names == nil || c.isPublic(files[name]) {
			continue
		}
		for _, found := range c.Names.Left(name + "\n" + text) {
			left = append(left, fmt.Sprintf("%s in %s", found, name))
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("the report would still contain %s", strings.Join(left[:min(len(left), 5)], ", "))
	}
	return nil
}

func (c *Content) isPublic(data []byte) bool {
	for path := range c.Public {
		if bytes.Equal(c.Files[path], data) {
			return true
		}
	}
	return false
}
