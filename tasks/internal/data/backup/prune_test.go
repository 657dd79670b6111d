package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// put writes a small backup of cluster demo that was taken at this time, and returns its name.
func put(t testing.TB, w store.Writer, taken time.Time, change func(*Record)) string {
	t.Helper()
	b := smallRecord(taken)
	if change != nil {
		change(&b)
	}
	if err := writeBackup(t.Context(), w, b); err != nil {
		t.Fatal(err)
	}
	return b.Name
}

const smallObject = "compressed"

func smallRecord(taken time.Time) Record {
	name := taken.UTC().Format(engine.IDTime) + "-0a1b"
	return Record{
		Format: Format, Name: name, Cluster: "demo", ClusterID: "c1", Taken: taken, Revision: 7, File: name + ".db.zst",
		Object: sumText([]byte(smallObject)), Trial: &Trial{Etcd: "3.6.0"},
	}
}

// writeBackup writes the object and then the record, as etcd_backup_store does.
func writeBackup(ctx context.Context, w store.Writer, r Record) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	for _, f := range []struct {
		name string
		text []byte
	}{{r.File, []byte(smallObject)}, {r.Name + ".json", raw}} {
		sum := sumText(f.text)
		if err := w.Write(ctx, "demo/"+f.name, store.Content{From: bytes.NewReader(f.text), Size: sum.Size, SHA256: sum.SHA256}); err != nil {
			return err
		}
	}
	return nil
}

func day(n int) time.Time { return time.Date(2026, 3, n, 2, 0, 0, 0, time.UTC) }
