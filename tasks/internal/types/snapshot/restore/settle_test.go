package restore

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestRestoreGoesOn cuts a restore short at each of its steps and has it begun
// again: the data directory comes about all the same, and nothing else is left.
func TestRestoreGoesOn(t *testing.T) {
	path := snaptest.Taken(t)
	for name, cut := range map[string]struct {
		leave func(t *testing.T, h engine.Hands, a restoreArgs, s restoreState)
		want  engine.Settlement
	}{
		"before it began": {func(*testing.T, engine.Hands, restoreArgs, restoreState) {}, engine.NotDone},
		"in the middle": {func(t *testing.T, h engine.Hands, a restoreArgs, _ restoreState) {
			half := filepath.Join(a.stagingDir(snaptest.RunID), "member", "snap")
			if err := os.MkdirAll(half, 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(half, "db"), []byte("half"), 0o600); err != nil {
				t.Fatal(err)
			}
		}, engine.Partial},
		"before it got its name": {func(t *testing.T, h engine.Hands, a restoreArgs, s restoreState) {
			if _, err := makeDataDir(t.Context(), h, a, s); err != nil {
				t.Fatal(err)
			}
		}, engine.Partial},
		"at its end": {func(t *testing.T, h engine.Hands, a restoreArgs, s restoreState) {
			if _, err := applyRestore(t.Context(), h, a, s); err != nil {
				t.Fatal(err)
			}
		}, engine.Done},
		"by somebody else": {func(t *testing.T, _ engine.Hands, a restoreArgs, _ restoreState) {
			if err := os.Mkdir(a.DataDir, 0o700); err != nil {
				t.Fatal(err)
			}
		}, engine.Conflict},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			a := restoreArgs{Snapshot: path, DataDir: filepath.Join(dir, "etcd"), Name: "m1", PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer, Token: "new"}
			h := snaptest.Hands(t, engine.Cluster{Token: "old", DataDir: a.DataDir})
			before, err := observeRestore(t.Context(), h.Look, a)
			if err != nil {
				t.Fatal(err)
			}
			cut.leave(t, h, a, before)
			got, _, err := settleRestore(t.Context(), h.Look, a, before)
			if err != nil || got != cut.want {
				t.Fatalf("settled as %q, %v; want %q", got, err, cut.want)
			}
			if got == engine.Conflict {
				return
			}
			now, err := observeRestore(t.Context(), h.Look, a)
			if err != nil {
				t.Fatal(err)
			}
			r, err := applyRestore(t.Context(), h, a, now)
			if err != nil || r.Revision != 12 {
				t.Fatalf("got %+v, %v", r, err)
			}
			if err := verifyRestore(t.Context(), h.Look, a, r); err != nil {
				t.Error(err)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
				t.Errorf("beside the data directory: %v, %v", left, err)
			}
		})
	}
}

// TestTokenIsNew refuses the token of the cluster as it is, and one that another
// run has restored with.
func TestTokenIsNew(t *testing.T) {
	path, dir := snaptest.Taken(t), t.TempDir()
	old := filepath.Join(dir, "etcd.before")
	if err := os.Mkdir(old, 0o700); err != nil {
		t.Fatal(err)
	}
	marker, err := json.Marshal(provenance.Marker{Format: provenance.MarkerFormat, Run: "20200101T000000Z-0000", Token: "used"})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(old, provenance.MarkerName), marker, 0o600); err != nil {
		t.Fatal(err)
	}
	for token, fine := range map[string]bool{"current": false, "used": false, "new": true} {
		a := restoreArgs{Snapshot: path, DataDir: filepath.Join(dir, "etcd"), Name: "m1", PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer, Token: token}
		s, err := observeRestore(t.Context(), snaptest.Hands(t, engine.Cluster{Token: "current", DataDir: a.DataDir}).Look, a)
		if err != nil {
			t.Fatal(err)
		}
		if v := guardRestore("h", a, s, &world.World{}); v.OK() != fine {
			t.Errorf("%q: %v", token, v.Err())
		}
	}
}

// TestRestoreRefuses gives arguments that etcd would take for something else, or
// not at all.
func TestRestoreRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change map[string]cty.Value
		want   string
	}{
		"name that is not in it":     {map[string]cty.Value{"name": cty.StringVal("m3")}, `initial_cluster has no member "m3"`},
		"other peer URL":             {map[string]cty.Value{"peer_urls": snaptest.Texts("http://10.0.0.9:2380")}, "In initial_cluster m1 has the peer URLs " + snaptest.Peer},
		"bump without compaction":    {map[string]cty.Value{"revision_bump": cty.NumberIntVal(5)}, "requires mark_compacted = true"},
		"compaction without bump":    {map[string]cty.Value{"mark_compacted": cty.True}, "requires a revision_bump above 0"},
		"negative bump":              {map[string]cty.Value{"revision_bump": cty.NumberIntVal(-5)}, "must not be negative"},
		"empty token":                {map[string]cty.Value{"initial_cluster_token": cty.StringVal("")}, "A new token is required"},
		"not an initial cluster":     {map[string]cty.Value{"initial_cluster": cty.StringVal("m1")}, "Write name=http://host:2380"},
		"version that is none":       {map[string]cty.Value{"server_version": cty.StringVal("latest")}, "is not a version of etcd"},
		"data directory of the root": {map[string]cty.Value{"data_dir": cty.StringVal("/etcd")}, "Use a path further down"},
	} {
		t.Run(name, func(t *testing.T) {
			args := snaptest.RestoreArguments("/backup.db", "/var/lib/etcd")
			maps.Copy(args, c.change)
			if err := Type().Check(enginetest.Args(Type(), args)); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q in it", err, c.want)
			}
		})
	}
}

// TestBumpIsEnough refuses one that clients would see as going back.
func TestBumpIsEnough(t *testing.T) {
	path := snaptest.Taken(t)
	for bump, fine := range map[int64]bool{988: false, 989: true} {
		dir := filepath.Join(t.TempDir(), "etcd")
		a := restoreArgs{Snapshot: path, DataDir: dir, Name: "m1", PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer, Token: "new", RevisionBump: &bump, MarkCompacted: true}
		m, err := restoreOnHost(t.Context(), "", restoreRequest{Marker: a.expectedMarker(engine.Look{RunID: snaptest.RunID}, stateOf(t, path)), Staging: dir, LastRevision: 1000})
		switch {
		case fine && (err != nil || m.Revision != 1001):
			t.Errorf("bump %d: %+v, %v", bump, m, err)
		case !fine && (err == nil || !strings.Contains(err.Error(), "it must be at least 989")):
			t.Errorf("bump %d: %v", bump, err)
		}
	}
}

// TestRestoreOfDamage gives snapshots that look right from outside: each is
// refused for what it is, also where it ends the process that opens it, and
// nothing is left.
func TestRestoreOfDamage(t *testing.T) {
	good, err := os.ReadFile(snaptest.Taken(t))
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(good)
	flipped[9000] ^= 1
	spoilt := bytes.Clone(good)
	copy(spoilt[8192:len(spoilt)-dbrows.SumSize], bytes.Repeat([]byte{0xff}, len(spoilt)))
	proved := bytes.Clone(spoilt)
	sum := sha256.Sum256(proved[:len(proved)-dbrows.SumSize])
	copy(proved[len(proved)-dbrows.SumSize:], sum[:])
	for _, c := range []struct {
		name, want string
		content    []byte
	}{
		{"a bit", "is damaged: its content has sha256", flipped},
		{"all pages", "is damaged: its content has sha256", spoilt},
		{"all pages, with a checksum", "is damaged: the process that read its pages crashed", proved},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			a := restoreArgs{
				Snapshot: snaptest.Store(t, c.content), DataDir: filepath.Join(dir, "etcd"), Name: "m1",
				PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer, Token: "new",
			}
			h := snaptest.Hands(t, engine.Cluster{})
			s, err := observeRestore(t.Context(), h.Look, a)
			if err != nil {
				t.Fatal(err)
			}
			_, err = applyRestore(t.Context(), h, a, s)
			if !errors.Is(err, engine.ErrDefinite) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
				t.Errorf("it leaves %v, %v", left, err)
			}
		})
	}
}
