// Package format groups the code that reads and writes bytes in a known format:
//
//   - etcd's database, WAL and log lines;
//   - keys and their revisions: selecting them, comparing two sets, and what was deleted or overwritten;
//   - archives, downloads, and the files of a backup destination;
//   - packed snapshots, and the files that describe a snapshot;
//   - the segments of a continuous backup, their records, and the snapshot that is rebuilt from them.
//
// The group must not know which host or cluster a file is from.
package format
