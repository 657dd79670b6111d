package journal

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// Write makes the folder dir with the journal of a run that was recorded elsewhere. It need not
// outlast a crash of this machine.
func Write(dir string, payloads []json.RawMessage) error {
	if err := MakeDir(dir); err != nil {
		return err
	}
	noteCount(dir, 0) // an earlier copy may have had more records
	return os.WriteFile(filepath.Join(dir, fileName), Save(payloads), 0o600)
}
