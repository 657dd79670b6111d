package lease

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredNotes(t *testing.T) {
	storedtest.EachFile(t, "host/notes/*", storedtest.OpensWhole[noteFile])
}
