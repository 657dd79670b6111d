package backup

import "github.com/etcdplay/etcdplay/engine/lazyregexp"

// FilePattern matches the names of the files that etcdplay writes to a place.
var FilePattern = lazyregexp.New(`^([0-9]{8}T[0-9]{6}Z-[0-9a-f]{4})\.(json|db\.zst|db\.zst\.age)$`)

// isObject reports whether file is a name that etcdplay gives to the object of the backup. A record
// that somebody has changed must not have another file deleted.
func isObject(file, backup string) bool {
	m := FilePattern.FindStringSubmatch(file)
	return m != nil && m[1] == backup && m[2] != "json"
}

// RecordName returns the name of a backup's record in its place.
func RecordName(cluster, name string) string { return cluster + "/" + name + ".json" }
