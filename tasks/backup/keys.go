package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// FindRecipients returns the public keys that new backups in a destination are encrypted for: its recipients, or else
// those of the private keys in its identity files. It returns none if the destination takes plain text. After an error,
// nothing may be stored there.
func FindRecipients(p engine.BackupPlace) ([]string, error) {
	switch {
	case p.IsEncrypted() && len(p.Recipients) > 0:
		_, err := parseRecipients(p.Recipients)
		return p.Recipients, err
	case p.IsEncrypted():
		return deriveRecipients(p.IdentityFiles)
	case p.KubernetesFiles:
		return nil, errors.New("kubernetes_files adds private keys, but the backups are not encrypted; add recipients to the inventory's backup block")
	case p.S3 != nil && !p.SkipsEncryption:
		return nil, errors.New("a backup has all data of etcd, including secrets, and would go to S3 unencrypted. Add recipients to the inventory's backup block, " +
			"with the public key that age-keygen -o backup.key prints. To store plain text there, write encrypt = false")
	}
	return nil, nil
}

// deriveRecipients returns the public keys of all private keys in the files. A file that cannot be read is an
// error, since its owner could not decrypt the backup.
func deriveRecipients(files []string) ([]string, error) {
	const remedy = "write the public keys into recipients in the inventory's backup block; age-keygen -y FILE prints them"
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Mode()&fs.ModeNamedPipe != 0 { // plan and run both read it
			return nil, fmt.Errorf("%s in identity_files is a pipe, which can be read only once; %s", file, remedy)
		}
	}
	keys, err := readIdentities(files)
	if err != nil {
		return nil, fmt.Errorf("without recipients, backups are encrypted for the keys in identity_files, but %s. To take backups without the private keys, %s", oneLine(err), remedy)
	}
	var public []string
	for _, key := range keys {
		switch key := key.(type) {
		case *age.X25519Identity: //lint:ignore SA1019 the keys that users have
			public = lists.AppendNew(public, key.Recipient().String())
		case *age.HybridIdentity:
			public = lists.AppendNew(public, key.Recipient().String())
		default:
			return nil, fmt.Errorf("identity_files has a kind of key whose public key etcdplay cannot derive; %s", remedy)
		}
	}
	if _, err := parseRecipients(public); err != nil {
		return nil, fmt.Errorf("identity_files has both post-quantum and classic keys, and age encrypts for only one kind at a time. Choose one kind, and %s", remedy)
	}
	return public, nil
}

// parseRecipients returns the public keys that backups are encrypted for; nil if there are none.
func parseRecipients(keys []string) ([]age.Recipient, error) {
	var all []age.Recipient
	for _, key := range keys {
		//lint:ignore SA1019 Inventories have X25519 keys, which must keep working. Post-quantum keys are parsed too.
		r, err := age.ParseRecipients(strings.NewReader(key))
		if err != nil || len(r) != 1 {
			return nil, fmt.Errorf("%q in recipients is not an age public key; copy the complete key that age-keygen -y prints", key)
		}
		all = append(all, r[0])
	}
	if len(all) == 0 {
		return nil, nil
	}
	// Some kinds of keys exclude each other.
	if _, err := age.Encrypt(io.Discard, all...); err != nil {
		return nil, fmt.Errorf("backups cannot be encrypted for all of the recipients together: %w", err)
	}
	return all, nil
}

// canRead reports whether one of the keys decrypts what is encrypted for the recipients.
func canRead(recipients []age.Recipient, keys []age.Identity) bool {
	var text bytes.Buffer
	w, err := age.Encrypt(&text, recipients...)
	if err != nil || w.Close() != nil {
		return false
	}
	_, err = age.Decrypt(&text, keys...)
	return err == nil
}

// readIdentities reads the private keys in the files. It returns an error for each file without
// any, and the keys of the others.
func readIdentities(files []string) ([]age.Identity, error) {
	var all []age.Identity
	var errs []error
	for _, file := range files {
		text, err := input.Read(input.Key, file)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		keys, err := age.ParseIdentities(bytes.NewReader(text))
		switch {
		case err == nil:
			all = append(all, keys...)
		case bytes.HasPrefix(text, []byte("age-encryption.org/")), bytes.HasPrefix(text, []byte("-----BEGIN AGE ENCRYPTED FILE")):
			errs = append(errs, fmt.Errorf("%s is protected by a passphrase; decrypt it with age -d into a file that only you can read, and use that file", file))
		case bytes.HasPrefix(text, []byte("-----BEGIN ")):
			errs = append(errs, fmt.Errorf("%s is not an age key, but a key for another program; use the file that age-keygen wrote", file))
		default:
			errs = append(errs, fmt.Errorf("%s has no age private key, or a damaged one; each line must be a comment, or a complete key as age-keygen writes it", file)) // err quotes the key
		}
	}
	return all, errors.Join(errs...)
}
