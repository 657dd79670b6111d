package journal

import (
	"encoding/json"
	"io"
	"os"
)

// EndDamaged replaces a damaged or missing journal by its records before the damage, and those that end returns for
// them. It returns the path of a copy of the file as it was found. After a crash, the journal is either still damaged
// or complete, because its beginning alone would be believed.
func EndDamaged(dir string, end func(kept []json.RawMessage) ([]json.RawMessage, error)) (copied string, err error) {
	if err := checkDir(dir); err != nil {
		return "", err
	}
	f, err := openFile(dir, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return "", err
	}
	defer f.Close() // nothing is written to it
	if err := lockForWriting(f); err != nil {
		return "", err
	}
	data, err := io.ReadAll(f)
	if err != nil {
		return "", err
	}
	beginning, _ := loadBeginning(data) // the damage is known
	last, err := end(beginning.Payloads)
	if err != nil {
		return "", err
	}
	copied, err = keepCopy(dir, data)
	if err != nil {
		return "", err
	}
	all := append(beginning.Payloads, last...)
	if err := ReplaceFile(f.Name(), Save(all)); err != nil {
		return "", err
	}
	noteCount(dir, uint64(len(all)))
	giveUpSpace(dir)
	return copied, nil
}
