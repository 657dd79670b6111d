package fetchdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

// Keep renames a file to a name with KeptEnding, so that a resume still has it. If the cluster's backups are encrypted and
// this machine has a private key, only an encrypted copy outlasts the command. That copy is written first, since a kill
// would otherwise leave the plain file.
func Keep(c engine.Cluster, from, to string) error {
	keys := readKeys(lists.Filter(c.Backups, engine.BackupPlace.IsEncrypted))
	if len(keys) > 0 {
		if err := encrypt(from, to+encryptedEnding, keys[0]); err != nil {
			return fmt.Errorf("encrypting the copy for a resume: %w", err)
		}
	}
	return localdisk.RenameDurably(from, to)
}

func encrypt(from, to string, key age.Identity) error {
	plain, err := os.Open(from)
	if err != nil {
		return err
	}
	defer plain.Close() // nothing was written
	recipient, err := agekeys.RecipientOf(key)
	if err != nil {
		return err
	}
	return journal.ReplaceFileWith(to, 0o600, func(f *os.File) error {
		encrypted, err := age.Encrypt(f, recipient)
		if err != nil {
			return err
		}
		_, err = io.Copy(encrypted, plain)
		return cmp.Or(err, encrypted.Close())
	})
}

// Reopen holds a file that Keep has written, and decrypts it if an earlier command has left only the encrypted copy.
// The error wraps fs.ErrNotExist if there is neither.
func Reopen(l engine.Look, file string) error {
	if _, err := Claim(l, ""); err != nil {
		return err
	}
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	encrypted, err := os.Open(file + encryptedEnding)
	if err != nil {
		return err
	}
	defer encrypted.Close() // nothing was written
	plain, err := age.Decrypt(encrypted, readKeys(l.Cluster.Backups)...)
	if err != nil {
		return fmt.Errorf("%s cannot be decrypted (%v). It needs the identity_files that the inventory's backup blocks had when the run began", encrypted.Name(), err)
	}
	return journal.ReplaceFileWith(file, 0o600, func(f *os.File) error {
		_, err := io.Copy(f, plain)
		return err
	})
}

// readKeys returns the private keys that this machine has for the destinations. It leaves out pipes, which a later
// reading needs.
func readKeys(places []engine.BackupPlace) []age.Identity {
	files := lists.FlatMap(places, func(p engine.BackupPlace) []string { return p.IdentityFiles })
	keys, _ := agekeys.Read(slices.DeleteFunc(files, agekeys.IsPipe)) // usually they are elsewhere
	return keys
}
