package keys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// describeOtherCluster returns the warning for a source that another cluster has written; "" for any other.
func describeOtherCluster(from *keysource.Source, live world.Cluster) string {
	if from.Name.IsInCluster() || from.IsExport { // an export does not name its cluster
		return ""
	}
	if from.Backup != nil && from.Backup.ClusterID != "" {
		if from.Backup.ClusterID == live.ID {
			return ""
		}
		return fmt.Sprintf("Backup %s is of another cluster, or of this one before a restore: it has the cluster ID %s, and the live cluster has %s.",
			from.Backup.Name, from.Backup.ClusterID, live.ID)
	}
	// A restore gives all members new IDs, and sets their data aside. A snapshot has no such tie to this cluster.
	isDataDirectory := from.Sum == ""
	var names []string
	for _, then := range from.Members {
		for _, now := range live.Members {
			hasSameAddress := then.Name == now.Name && slices.Equal(then.PeerURLs, now.PeerURLs)
			if then.ID == now.ID || (isDataDirectory && hasSameAddress) {
				return ""
			}
		}
		names = append(names, strings.TrimSpace(keyset.Show([]byte(then.Name))+" ("+keyset.Show([]byte(then.ID))+")"))
	}
	return fmt.Sprintf("%s is of another cluster, or of this one before a restore: the live cluster has none of its members, which are: %s.",
		from.Name, strings.Join(names, ", "))
}

// encryption says how Kubernetes has stored a value. The API server has its list of keys for each resource.
type encryption struct {
	resource string // the prefix of the resource's keys, such as /registry/secrets/
	key      string // as keyset.EncryptionOf returns it; "" if the value is not encrypted
}

func findEncryption(name, value []byte) encryption {
	parts := bytes.SplitAfter(name, []byte("/")) // /, ROOT/, RESOURCE/
	length := 3
	if hasGroup := len(parts) > 4 && bytes.Contains(parts[2], []byte(".")); hasGroup {
		length++
	}
	return encryption{string(bytes.Join(parts[:min(length, len(parts)-1)], nil)), keyset.EncryptionOf(value)}
}

// describeUnusedEncryption returns the warning for values that the API servers may be unable to read; "" if there are none.
// Only they know their keys. A value of the same resource that the cluster has now shows that they have its key.
func describeUnusedEncryption(ctx context.Context, live *keysource.Cluster, wanted map[encryption]int) (string, error) {
	var problems []string
	for _, e := range slices.SortedFunc(maps.Keys(wanted), func(a, b encryption) int { return strings.Compare(a.resource+a.key, b.resource+b.key) }) {
		used, err := listEncryptionKeys(ctx, live, keyset.Below([]byte(e.resource)), e)
		if errors.Is(err, conn.ErrNotPermitted) {
			used, err = listEncryptionKeys(ctx, live, live.Pattern, e)
		}
		resource := keyset.Show([]byte(e.resource))
		switch {
		case err != nil:
			return "", err
		case used[e.key]:
		case e.key != "":
			problems = append(problems, fmt.Sprintf("No current value below %s is encrypted with the key %s, but %d of those to restore are.",
				resource, keyset.Show([]byte(e.key)), wanted[e]))
		case len(used) > 0:
			problems = append(problems, fmt.Sprintf("All current values below %s are encrypted, but %d of those to restore are not.", resource, wanted[e]))
		}
	}
	if len(problems) == 0 {
		return "", nil
	}
	return strings.Join(problems, " ") + " If the API servers cannot decrypt one value, they cannot list any object of that resource, " +
		"and do not become ready after a restart. First make sure that the EncryptionConfiguration of each API server has that key, " +
		"or the provider identity for values that are not encrypted.", nil
}

// listEncryptionKeys returns the keys with which the cluster's values of a resource are encrypted. It reads the keys
// of a pattern only until it has found the wanted one.
func listEncryptionKeys(ctx context.Context, live *keysource.Cluster, within keyset.Pattern, wanted encryption) (map[string]bool, error) {
	used := map[string]bool{}
	reader := keysource.Cluster{Session: live.Session, Pattern: within}
	for k, err := range reader.ReadKeys(ctx, 0) {
		if err != nil {
			return nil, err
		}
		if bytes.HasPrefix(k.Name, []byte(wanted.resource)) {
			used[keyset.EncryptionOf(k.Value)] = true
		}
		if used[wanted.key] {
			break
		}
	}
	return used, nil
}
