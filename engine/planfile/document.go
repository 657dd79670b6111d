package planfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// OfRun returns the plan that a run has kept; nil if it has none.
func OfRun(r *runs.Record) (*File, error) {
	text, err := r.PlanFile()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return Read(text)
}

// IsPlan reports whether a file is meant to be a plan, and not a playbook.
func IsPlan(data []byte) bool {
	text := bytes.TrimSpace(input.Decode(data))
	return bytes.HasPrefix(text, []byte("{")) || bytes.Contains(text[:min(len(text), 64)], []byte(`"etcdplay_plan"`))
}

// Read reads a document and checks its hash. The error wraps runs.ErrInput.
func Read(data []byte) (*File, error) {
	f, err := read(input.Decode(data))
	if err != nil {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	return f, nil
}

func read(data []byte) (*File, error) {
	var doc document
	// The version comes first: a newer document may have fields of other types.
	var head struct {
		Version *int `json:"etcdplay_plan"`
	}
	if err := json.Unmarshal(data, &head); err != nil && !errors.As(err, new(*json.UnmarshalTypeError)) {
		return nil, fmt.Errorf("the plan is damaged: it is not a JSON document (%w)", err)
	}
	switch v := head.Version; {
	case v == nil:
		return nil, errors.New("this is not a saved plan of etcdplay, or it is damaged: it has no format version (etcdplay_plan)")
	case *v > Version:
		return nil, fmt.Errorf("the plan has format %d, and this version of etcdplay reads formats up to %d; use the version of etcdplay that made it, or make a new plan", *v, Version)
	case *v < 1:
		return nil, fmt.Errorf("the plan is damaged: there is no format %d", *v)
	}
	if err := decodeStrictly(data, &doc); err != nil {
		return nil, err
	}
	f := &File{Version: doc.Version, Hash: doc.Hash, Approvals: doc.Approvals}
	if len(doc.Plan) == 0 {
		return nil, errors.New(`the plan is damaged: it has no field "plan"`)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, doc.Plan); err != nil {
		return nil, err
	}
	f.written = compact.Bytes()
	if got := hashOf(f.written); got != f.Hash {
		if !bytes.HasPrefix(f.written, []byte(`{"etcdplay":`)) && bytes.Contains(f.written, []byte(`,"etcdplay":`)) {
			return nil, errors.New("the plan was changed after it was made: its keys are in another order, as after jq -S; use the file that etcdplay has written, or make a new plan")
		}
		return nil, fmt.Errorf("the plan was changed after it was made: its content has the hash %s, but the file says %s; make a new plan", ShortHash(got), ShortHash(f.Hash))
	}
	if err := decodeStrictly(f.written, &f.Plan); err != nil {
		return f, err
	}
	f.Plan.shortenDiffs()
	f.Plan.markCommands()
	f.Plan.markPauses()
	return f, nil
}

// decodeStrictly refuses fields that it does not know: a run would not be held to them.
func decodeStrictly(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return fmt.Errorf("the plan is damaged, or a newer version of etcdplay made it: %s", strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("the plan is damaged: there is extra data after the JSON document")
	}
	return nil
}

// Compact returns the document without white space, for etcdplay itself. What was changed in Plan
// after New or Read is not in it.
func (f *File) Compact() ([]byte, error) {
	if f.written == nil {
		return nil, errors.New("a plan is written only as New or Read returned it")
	}
	return prose.JSON(document{f.Version, f.Hash, f.written, f.Approvals})
}

// document is File with the plan as it is written.
type document struct {
	Version   int             `json:"etcdplay_plan"`
	Hash      string          `json:"hash"`
	Plan      json.RawMessage `json:"plan"`
	Approvals []Signature     `json:"approvals,omitempty"`
}

// Write is Compact with a line for each value, for people.
func (f *File) Write() ([]byte, error) {
	doc, err := f.Compact()
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, doc, "", " "); err != nil {
		return nil, err
	}
	b.WriteByte('\n')
	return b.Bytes(), nil
}

func hashOf(plan []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(plan)) }

// ShortHash returns the beginning of a plan's hash, which people compare by eye.
func ShortHash(hash string) string {
	const digits = 12
	text := strings.TrimPrefix(hash, "sha256:")
	return text[:min(len(text), digits)]
}
