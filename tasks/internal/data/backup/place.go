package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// FindPlace returns the place that the inventory's backup block of this name describes.
func FindPlace(c engine.Cluster, name string) (engine.BackupPlace, error) {
	var names []string
	for _, p := range c.Backups {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	if len(names) == 0 {
		return engine.BackupPlace{}, fmt.Errorf("the inventory has no backup block %q, nor any other", name)
	}
	slices.Sort(names)
	return engine.BackupPlace{}, fmt.Errorf("the inventory has no backup block %q, only %s", name, strings.Join(names, ", "))
}

// WhyUnusable returns what is wrong with the settings of a place, apart from its keys; "" if nothing is.
func WhyUnusable(p engine.BackupPlace, l engine.Look) string {
	switch {
	case p.Host != "" && (l.Host == nil || l.Host.Name() != p.Host):
		return fmt.Sprintf("the backup destination is on host %s, but the task does not run there; set on = host[%q]", p.Host, p.Host)
	case strings.Contains(l.Cluster.Name, "/") || strings.HasPrefix(l.Cluster.Name, "."):
		return fmt.Sprintf("the cluster name %q cannot be used as a directory name; rename the cluster in the inventory, without a slash or a leading dot", l.Cluster.Name)
	}
	return ""
}

func WriteBytes(ctx context.Context, w store.Writer, name string, content []byte) error {
	sum := fmt.Sprintf("%x", sha256.Sum256(content))
	return w.Write(ctx, name, store.Content{From: bytes.NewReader(content), Size: int64(len(content)), SHA256: sum, Progress: func(int64) {}})
}
