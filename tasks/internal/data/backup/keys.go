package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
)

// FindRecipients returns the public keys that new backups in a destination are encrypted for: its recipients, or else
// those of the private keys in its identity files. It returns none if the destination takes plain text. After an error,
// nothing may be stored there.
func FindRecipients(p engine.BackupPlace) ([]string, error) {
	switch {
	case p.IsEncrypted() && len(p.Recipients) > 0:
		_, err := ParseRecipients(p.Recipients)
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
		if agekeys.IsPipe(file) { // plan and run both read it
			return nil, fmt.Errorf("%s in identity_files is a pipe, which can be read only once; %s", file, remedy)
		}
	}
	keys, err := agekeys.Read(files)
	if err != nil {
		return nil, fmt.Errorf("without recipients, backups are encrypted for the keys in identity_files, but %s. To take backups without the private keys, %s", OneLine(err), remedy)
	}
	var public []string
	for _, key := range keys {
		recipient, err := agekeys.RecipientOf(key)
		if err != nil {
			return nil, fmt.Errorf("%w; %s", err, remedy)
		}
		public = lists.AppendNew(public, recipient.String())
	}
	if _, err := ParseRecipients(public); err != nil {
		return nil, fmt.Errorf("identity_files has both post-quantum and classic keys, and age encrypts for only one kind at a time. Choose one kind, and %s", remedy)
	}
	return public, nil
}

// ParseRecipients returns the public keys that backups are encrypted for; nil if there are none.
func ParseRecipients(keys []string) ([]age.Recipient, error) {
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
