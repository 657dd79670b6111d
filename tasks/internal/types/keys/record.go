package keys

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// locateRecord returns the file in the run's directory that names the keys that the run has written. Each line is
// created or replaced, the revision of the write, and the name in quotes with Go's escapes, as etcdctl txn reads it.
func locateRecord(l engine.Look) string {
	return filepath.Join(runs.Folder(l.StateDir, l.RunID), "restored-keys.txt")
}

func openRecord(l engine.Look) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(locateRecord(l)), 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(locateRecord(l), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}

// How a key was written, as the record says it.
const (
	created  = "created"
	replaced = "replaced"
)

// written is an entry whose value the cluster has since a revision.
type written struct {
	entry
	revision int64
}

func appendRecord(f *os.File, batch []written) error {
	var lines strings.Builder
	for _, w := range batch {
		how := created
		if w.State == differing {
			how = replaced
		}
		fmt.Fprintln(&lines, how, w.revision, strconv.QuoteToASCII(string(w.Name)))
	}
	_, err := f.WriteString(lines.String())
	return err
}

// undoScript is stored beside the record.
const undoScript = `#!/bin/sh
# Deletes the keys that this run has created, unless they were written again since. It prints SUCCESS for each key that
# it deletes, and FAILURE for each that stays. The arguments are flags for etcdctl, such as --endpoints and --cacert.
sed -n 's/^created //p' "$(dirname "$0")/restored-keys.txt" | while read -r revision key; do
	result=$(printf 'mod(%s) = "%s"\n\ndel -- %s\n\n\n' "$key" "$revision" "$key" | etcdctl "$@" txn) || exit
	printf '%s %s\n' "$(echo "$result" | head -n 1)" "$key"
done
`

func locateUndoScript(l engine.Look) string {
	return filepath.Join(filepath.Dir(locateRecord(l)), "delete-restored-keys.sh")
}

func writeUndoScript(l engine.Look) error {
	return journal.ReplaceFile(locateUndoScript(l), []byte(undoScript))
}

// adviseUndo says how to undo what the run has written of some keys; "" if it has written nothing.
func adviseUndo(l engine.Look, keys keyset.Pattern) string {
	f, err := os.Open(locateRecord(l))
	if err != nil {
		return ""
	}
	defer f.Close()
	first := map[string]int64{} // the lowest revision for created and for replaced
	var replacedNames [][]byte
	for lines := bufio.NewReader(f); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		var how, name string
		var revision int64
		if _, err := fmt.Sscanf(line, "%s %d %q", &how, &revision, &name); err != nil {
			continue
		}
		first[how] = min(revision, cmp.Or(first[how], revision))
		if how == replaced {
			replacedNames = append(replacedNames, []byte(name))
		}
	}
	var steps []string
	if revision, ok := first[replaced]; ok {
		also := " and undo all later changes of the selected keys"
		if len(replacedNames) <= keyset.MostNamed {
			keys, also = keyset.Only(replacedNames...), ""
		}
		steps = append(steps, "To get the replaced values back"+also+", until the next compaction: "+
			advice.Run("restore-keys", keys.Vars(fmt.Sprint("from=", revision-1), "overwrite=true")...))
	}
	if _, ok := first[created]; ok {
		steps = append(steps, "To delete the created keys again, run this with the flags that etcdctl needs: "+advice.Shell("sh", locateUndoScript(l)))
	}
	return strings.Join(steps, ". ")
}
