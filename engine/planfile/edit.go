package planfile

import (
	"bytes"
	"encoding/json"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// Edited returns a plan whose text change has changed, such as without names. It has a hash of its own, and
// no approvals.
func (f *File) Edited(change func(plan []byte) ([]byte, error)) (*File, error) {
	text, err := prose.JSON(f.Plan) // not as it was written, which may be with whole files
	if err == nil {
		text, err = change(text)
	}
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, err
	}
	e := &File{Version: f.Version, Hash: hashOf(compact.Bytes()), written: compact.Bytes()}
	return e, decodeStrictly(e.written, &e.Plan)
}
