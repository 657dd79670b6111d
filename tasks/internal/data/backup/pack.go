package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"os"
	"slices"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
)

// Packed is a compressed and encrypted snapshot in a file next to it, which is kept until it is
// stored: age encrypts each time differently, and an interrupted upload can only go on with the same
// bytes. The file FILE.json describes it, and is written last.
type Packed struct {
	Snapshot   Sum      `json:"snapshot"`
	Object     Sum      `json:"object"`
	Recipients []string `json:"recipients"`
	Files      *Files   `json:"files,omitempty"`
}

// FindPacked returns what an interrupted run has left in the file, if that is complete and is the
// snapshot for the same recipients.
func FindPacked(ctx context.Context, file string, snapshot Sum, recipients []string) (p Packed, ok bool) {
	text, err := os.ReadFile(file + ".json")
	if err != nil || json.Unmarshal(text, &p) != nil || p.Snapshot != snapshot || !slices.Equal(p.Recipients, recipients) {
		return Packed{}, false
	}
	f, err := os.Open(file)
	if err != nil {
		return Packed{}, false
	}
	defer f.Close()
	in := NewSource(ctx, f, func(int64) {})
	_, err = io.Copy(io.Discard, in) // a machine that crashed may have lost a part of it
	return p, err == nil && in.Sum() == p.Object
}

// Pack compresses the snapshot, and encrypts it if there are recipients. files go before it, and index
// describes them. An error leaves no file.
func Pack(ctx context.Context, snapshot, file string, recipients []string, files []HostFile, index *Files, progress func(read int64)) (p Packed, err error) {
	if err := RemovePacked(file); err != nil {
		return p, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, RemovePacked(file))
		}
	}()
	from, err := os.Open(snapshot)
	if err != nil {
		return p, err
	}
	defer from.Close()
	to, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return p, err
	}
	defer to.Close()
	in, out := NewSource(ctx, from, progress), NewCounter()
	if err := Encode(io.MultiWriter(to, out), in, recipients, files); err != nil {
		return p, err
	}
	if err := to.Close(); err != nil {
		return p, err
	}
	p = Packed{Snapshot: in.Sum(), Object: out.Sum(), Recipients: recipients, Files: index}
	text, err := json.Marshal(p)
	if err != nil {
		return p, err
	}
	return p, os.WriteFile(file+".json", text, 0o600)
}

// Encode compresses with the fastest level, since slower ones save only about 2 % of the size. The
// window bounds the memory, which is 20 MB on two cores.
func Encode(to io.Writer, from io.Reader, recipients []string, files []HostFile) error {
	keys, err := ParseRecipients(recipients)
	if err != nil {
		return err
	}
	encrypted := io.WriteCloser(plain{to})
	if keys != nil {
		if encrypted, err = age.Encrypt(to, keys...); err != nil {
			return err
		}
		frame, err := frameFiles(files)
		if err != nil {
			return err
		}
		if _, err := encrypted.Write(frame); err != nil {
			return err
		}
	} else if len(files) > 0 {
		return errors.New("files of hosts are stored only in encrypted backups")
	}
	// Slower levels save about 2 % of the size, and take up to three times as long.
	z, err := zstd.NewWriter(encrypted, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithConcurrentBlocks(true))
	if err != nil {
		return err
	}
	_, err = io.Copy(z, from)
	return cmp.Or(err, z.Close(), encrypted.Close())
}

// plain takes the place of the encryption of a backup that is not encrypted.
type plain struct{ io.Writer }

func (plain) Close() error { return nil }

// RemovePacked removes the file and its description.
func RemovePacked(file string) error {
	for _, f := range []string{file + ".json", file} {
		if err := os.Remove(f); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

func SavedSum(r snaprecord.Record) Sum { return Sum{r.Size, r.SHA256} }

// PackedFile returns the file next to the snapshot with what is stored in a place.
func PackedFile(snapshot, place string) string {
	return snapshot + "." + url.PathEscape(place) + ".packed"
}
