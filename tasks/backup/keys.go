package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine/input"
)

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
