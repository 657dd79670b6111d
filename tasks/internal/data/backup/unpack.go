package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// Unpack fetches a backup from its place p, decrypts it with p.IdentityFiles, decompresses it, and
// compares sizes and checksums with the record. The snapshot is written to the file at path, with
// mode 0600, which appears only when it is complete and replaces an older one. After an error,
// nothing is left of it. Errors do not name the backup.
func Unpack(ctx context.Context, l engine.Look, p engine.BackupPlace, b Backup, path string) error {
	if b.State != Complete {
		return errors.New(b.Problem)
	}
	keys, unread, err := identitiesFor(p, b)
	if err != nil {
		return err
	}
	var sums dbrows.Sums
	err = ReadObject(ctx, l, p, b, func(object io.Reader) error {
		return journal.ReplaceFileWith(path, 0o600, func(to *os.File) (err error) {
			in := NewSource(ctx, object, func(read int64) { l.Progress(read, b.Object.Size) })
			stop := onhost.KeepSyncing(to.Sync)
			sums, err = UnpackTo(to, in, keys, b.Record)
			return cmp.Or(explainKeys(err, b, unread), stop())
		})
	})
	if err == nil {
		noteSums(l.Kept, memo.Stamp(ctx, nil, path), sums)
	}
	return err
}

// ReadObject calls read with the stored object of a backup.
func ReadObject(ctx context.Context, l engine.Look, p engine.BackupPlace, b Backup, read func(io.Reader) error) error {
	r, err := store.Open(ctx, l, p)
	if err != nil {
		return err
	}
	defer r.Close()
	object, err := r.Read(ctx, b.Cluster+"/"+b.File)
	if err != nil {
		return err
	}
	defer object.Close()
	return read(object)
}

// explainKeys returns err, or what to do if it says that no key decrypts the backup. unread is that of
// identitiesFor.
func explainKeys(err error, b Backup, unread error) error {
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		err = fmt.Errorf("it is encrypted for other keys than those in identity_files; add a file with the private key for %s", strings.Join(b.Recipients, " or "))
		if unread != nil {
			err = fmt.Errorf("%w. Not read: %w", err, unread)
		}
	}
	return err
}

// identitiesFor returns the private keys for an encrypted backup; none if it is not encrypted. unread
// says which of the files could not be used.
func identitiesFor(p engine.BackupPlace, b Backup) (keys []age.Identity, unread, err error) {
	if !b.encrypted() {
		return nil, nil, nil
	}
	if len(p.IdentityFiles) == 0 {
		return nil, nil, fmt.Errorf("it is encrypted; set identity_files = [\"FILE\"] in the inventory's backup block %q, with a file that has the private key for %s",
			p.Name, strings.Join(b.Recipients, " or "))
	}
	keys, unread = agekeys.Read(p.IdentityFiles)
	if len(keys) == 0 {
		return nil, nil, fmt.Errorf("it is encrypted, and identity_files has no key: %w", unread)
	}
	return keys, unread, nil
}

func (r Record) encrypted() bool { return strings.HasSuffix(r.File, ".age") }

// UnpackTo writes the snapshot in an object to a file. It returns nil only if both are exactly as the
// record says.
func UnpackTo(to io.Writer, in *Source, keys []age.Identity, r Record) (dbrows.Sums, error) {
	hasher := dbrows.NewHasher()
	size, unpackErr := Decode(io.MultiWriter(to, hasher), in, keys, r)
	sums := hasher.Finish()
	return sums, judgeUnpacked(in, r, Sum{Size: size, SHA256: sums.File}, unpackErr)
}

// judgeUnpacked names the first cause for which an object has not yielded the snapshot of its record.
func judgeUnpacked(in *Source, r Record, sum Sum, unpackErr error) error {
	switch {
	case in.err != nil:
		return in.err // it says why the storage was not read
	case errors.As(unpackErr, new(*age.NoIdentityMatchError)), errors.As(unpackErr, new(*fs.PathError)):
		return unpackErr
	}
	if _, err := io.Copy(io.Discard, in); err != nil { // the rest, for its checksum
		return err
	}
	switch got := in.Sum(); {
	case got != r.Object:
		return fmt.Errorf("%s is damaged: it has %s, but %s was stored", r.File, got, r.Object)
	case unpackErr != nil:
		return fmt.Errorf("%s is not what etcdplay stores, although it matches its record: %w", r.File, unpackErr)
	case sum != r.Snapshot:
		return fmt.Errorf("%s has a different snapshot than its record says: %s instead of %s", r.File, sum, r.Snapshot)
	}
	return nil
}

// maxWindow is how much memory a compressed file may demand, in bytes. The program zstd has the same
// limit.
const maxWindow = 128 << 20

// Decode decrypts and decompresses an object. It writes at most one byte more than the snapshot has
// by its record, so a small object cannot fill the disk.
func Decode(to io.Writer, in io.Reader, keys []age.Identity, r Record) (int64, error) {
	if r.encrypted() {
		var err error
		if in, err = age.Decrypt(in, keys...); err != nil {
			return 0, err
		}
	}
	z, err := zstd.NewReader(in, zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderLowmem(true))
	if err != nil {
		return 0, err
	}
	defer z.Close()
	n, err := io.Copy(to, io.LimitReader(z, r.Snapshot.Size+1))
	if err == nil && n > r.Snapshot.Size {
		err = fmt.Errorf("it unpacks to more than the %d bytes of the snapshot", r.Snapshot.Size)
	}
	return n, err
}
