package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
)

// Files of hosts are a tar archive in a skippable frame of zstd, before the snapshot and inside the
// encryption. So a backup stays one object with one checksum, and whatever wants only the snapshot, such
// as the program zstd, passes over them. A frame begins with this number and with
// the size of the rest, four bytes each (RFC 8878, 3.1.2).
const (
	skippableFrame  = 0x184D2A50
	frameHeaderSize = 8
)

// frameFiles returns the frame with the files, each named HOST/PATH; nil if there are none.
func frameFiles(files []HostFile) ([]byte, error) {
	if len(files) == 0 {
		return nil, nil
	}
	frame := bytes.NewBuffer(make([]byte, frameHeaderSize))
	archive := tar.NewWriter(frame)
	for _, f := range files {
		err := archive.WriteHeader(&tar.Header{
			Name: f.Host + f.Info.Path, Size: int64(len(f.Content)), Mode: int64(f.Info.Mode.Perm()),
			Uname: f.Info.Owner, Gname: f.Info.Group, ModTime: f.Info.MTime,
		})
		if err != nil {
			return nil, err
		}
		if _, err := archive.Write(f.Content); err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	binary.LittleEndian.PutUint32(frame.Bytes(), skippableFrame)
	binary.LittleEndian.PutUint32(frame.Bytes()[4:], uint32(frame.Len()-frameHeaderSize))
	return frame.Bytes(), err
}

// ExtractFiles writes the files of Kubernetes in a backup to dir/HOST/PATH. It creates dir, with mode
// 0700; it must not exist. Only the beginning of the object is read, and age finds
// damage in it. After an error, nothing is left. Errors do not name the backup.
func ExtractFiles(ctx context.Context, l engine.Look, p engine.BackupPlace, b Backup, dir string) error {
	keys, unread, err := identitiesFor(p, b)
	if err != nil {
		return err
	}
	return ReadObject(ctx, l, p, b, func(object io.Reader) error {
		in, err := age.Decrypt(object, keys...)
		if err != nil {
			return explainKeys(err, b, unread)
		}
		return extractFrame(in, b, dir)
	})
}

// extractFrame is ExtractFiles for the decrypted object.
func extractFrame(in io.Reader, b Backup, dir string) error {
	var header struct{ Magic, Size uint32 }
	if err := binary.Read(in, binary.LittleEndian, &header); err != nil {
		return fmt.Errorf("%s cannot be read: %w", b.File, err)
	}
	if header.Magic != skippableFrame {
		return fmt.Errorf("%s has no files, although its record says so", b.File)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := untar(tar.NewReader(io.LimitReader(in, int64(header.Size))), dir); err != nil {
		return errors.Join(fmt.Errorf("the files of %s cannot be extracted: %w", b.File, err), os.RemoveAll(dir))
	}
	return nil
}

// untar writes the files of an archive, and nothing outside of dir.
func untar(archive *tar.Reader, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		content, err := io.ReadAll(io.LimitReader(archive, MaxFilesSize))
		if err != nil {
			return err
		}
		if err := root.MkdirAll(path.Dir(h.Name), 0o755); err != nil {
			return err
		}
		if err := root.WriteFile(h.Name, content, fs.FileMode(h.Mode).Perm()); err != nil {
			return err
		}
	}
}
