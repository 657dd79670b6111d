package program

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
)

// listRestoreLacks returns one refusal for all that a restore lacks, so that an operator who has lost the machines does
// not find it one by one. A single lack is left to the task that needs the thing, because that task can tell for sure.
// uncertified has the hosts that lack certificates, and cannot get them.
func listRestoreLacks(c engine.Cluster, found needsResults, hosts int, uncertified []string) string {
	lacks := listMissingCredentials(c)
	if hosts > 0 && len(found.Certificates) == hosts { // else the other hosts would not trust a new CA
		if files := listMissing(c.Certificates.CAFile, c.Certificates.CAKeyFile); len(files) > 0 {
			lacks = append(lacks, "Files of the certificates block are missing ("+prose.List(files)+"). If the CA is lost, create a new one, and give clients its certificate.")
		}
	}
	hasNewHosts := found.Refusal != "" || len(slices.Concat(found.Install, found.Certificates, uncertified)) > 0
	if hasNewHosts { // other hosts may have data, so that no backup is needed
		lacks = append(lacks, listMissingBackupKeys(c.Backups)...)
	}
	switch {
	case found.Refusal != "":
		lacks = append(lacks, found.Refusal)
	case len(uncertified) > 0:
		lacks = append(lacks, "Certificates are missing on "+prose.List(uncertified)+
			". Add a certificates block with ca_file and ca_key_file to the inventory, and the restore installs them. If no host has certificates, the CA may be a new one.")
	}
	if len(lacks) < 2 {
		return found.Refusal
	}
	return "The restore lacks several things.\n\n" + strings.Join(lacks, "\n\n")
}

func listMissingCredentials(c engine.Cluster) (lacks []string) {
	if files := listMissing(c.TLS.CAFile, c.TLS.CertFile, c.TLS.KeyFile); len(files) > 0 {
		lacks = append(lacks, "Files of the tls block are missing ("+prose.List(files)+
			"). Create them with the CA of the members, or remove that block, so that etcdplay uses the certificates of a member.")
	}
	if _, err := credential.Password(c.Auth); err != nil {
		lacks = append(lacks, engine.Capitalize(err.Error())+". If the password is lost, put a new one there: the restore sets it.")
	}
	return lacks
}

// listMissingBackupKeys returns one lack if no destination can be decrypted, since the restore needs only one.
func listMissingBackupKeys(places []engine.BackupPlace) []string {
	var missing []string
	for _, p := range places {
		switch files := listMissing(p.IdentityFiles...); {
		case len(p.IdentityFiles) == 0 && len(p.Recipients) > 0:
			missing = append(missing, fmt.Sprintf("identity_files in the backup block %q", p.Name))
		case len(files) > 0 && len(files) == len(p.IdentityFiles):
			missing = lists.AppendNew(missing, files...)
		default:
			return nil
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []string{"The private key for the backups is missing (" + prose.List(missing) + "). No encrypted backup can be restored without it."}
}

// listMissing returns those of the files on this machine that are named, and do not exist.
func listMissing(files ...string) []string {
	return lists.Filter(lists.Without(files, ""), func(file string) bool {
		_, err := os.Stat(file)
		return errors.Is(err, fs.ErrNotExist)
	})
}
