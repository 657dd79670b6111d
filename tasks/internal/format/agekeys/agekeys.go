// Package agekeys reads the private keys of age from their files. It must not know what they decrypt.
package agekeys

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine/input"
)

// Recipient is a public key, which prints as age-keygen -y does.
type Recipient interface {
	age.Recipient
	fmt.Stringer
}

// RecipientOf returns the public key of a private one.
func RecipientOf(key age.Identity) (Recipient, error) {
	switch key := key.(type) {
	case *age.X25519Identity:
		return key.Recipient(), nil
	case *age.HybridIdentity:
		return key.Recipient(), nil
	}
	return nil, errors.New("identity_files has a kind of key whose public key etcdplay cannot derive")
}

// IsPipe reports whether a file can be read only once.
func IsPipe(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// Read reads the private keys in the files. It returns an error for each file without
// any, and the keys of the others.
func Read(files []string) ([]age.Identity, error) {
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
