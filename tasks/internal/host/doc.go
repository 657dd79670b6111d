// Package host groups what is true of one machine:
//
//   - its paths and owners, its free space, and old data that could make room;
//   - the etcd process with its binary, container or Compose service, and the certificate files that it starts with;
//   - the settings that etcd would start with, their edits, and the originals that a run keeps;
//   - where its data is, and whether its binary starts on that data;
//   - the members of other clusters there.
//
// The group must not know how the members of a cluster work together.
package host
