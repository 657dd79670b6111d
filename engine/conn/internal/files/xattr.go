package files

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	aclName        = "system.posix_acl_access"
	defaultACLName = "system.posix_acl_default"
	labelName      = "security.selinux"
	maxXattrSize   = 64 << 10 // of a value, and of the list of names
)

// signatures are the attributes that are valid only for the old content.
var signatures = []string{"security.ima", "security.evm"}

// InheritXattrs gives the open file the extended attributes of the file old, with an ACL that fits the mode perm.
// It fails if the ACL or the label cannot be kept. Others are left out if the kernel refuses them.
func InheritXattrs(old string, fd int, perm uint32) error {
	list := make([]byte, maxXattrSize)
	n, err := unix.Llistxattr(old, list)
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the extended attributes: %w", err)
	}
	_ = unix.Fremovexattr(fd, aclName)        // it has one only if its directory has a default ACL
	_ = unix.Fremovexattr(fd, defaultACLName) // likewise, and only if it is a directory
	names := strings.FieldsFunc(string(list[:n]), func(r rune) bool { return r == 0 })
	if i := slices.Index(names, aclName); i >= 0 { // last, since it may take away the permission to set the others
		names = append(slices.Delete(names, i, i+1), aclName)
	}
	for _, name := range names {
		if slices.Contains(signatures, name) {
			continue
		}
		err := copyXattr(old, fd, name, perm)
		decidesAccess := name == labelName || strings.HasPrefix(name, "system.")
		isRefused := errors.Is(err, unix.EPERM) || errors.Is(err, unix.EACCES) || errors.Is(err, unix.ENOTSUP)
		if err != nil && (decidesAccess || !isRefused) {
			return fmt.Errorf("the attribute %s cannot be kept: %w", name, err)
		}
	}
	return nil
}

func copyXattr(old string, fd int, name string, perm uint32) error {
	value, present := make([]byte, maxXattrSize), make([]byte, maxXattrSize)
	n, err := unix.Lgetxattr(old, name, value)
	if err != nil {
		return err
	}
	value = value[:n]
	if name == aclName {
		chmodACL(value, perm)
	}
	if n, err := unix.Fgetxattr(fd, name, present); err == nil && bytes.Equal(present[:n], value) {
		return nil // a file system that is mounted with one label refuses even to set that label
	}
	return unix.Fsetxattr(fd, name, value, 0)
}

// chmodACL changes an ACL as chmod would, so that new content is never open to those who could only read the old.
// After a version of four bytes, each entry has a tag and permissions of two bytes, and an ID of four.
func chmodACL(acl []byte, perm uint32) {
	const ownerTag, maskTag, otherTag = 0x01, 0x10, 0x20
	shifts := map[uint16]int{ownerTag: 6, maskTag: 3, otherTag: 0}
	for at := 4; at+8 <= len(acl); at += 8 {
		if shift, isInMode := shifts[binary.LittleEndian.Uint16(acl[at:])]; isInMode {
			binary.LittleEndian.PutUint16(acl[at+2:], uint16(perm>>shift&7))
		}
	}
}
