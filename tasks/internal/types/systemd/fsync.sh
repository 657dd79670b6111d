# Writes $2 records as etcd writes its WAL, for at most $3 seconds, on the file system that will hold the directory $1.
# For each, dd reports how long the write and its fdatasync have taken. The exit code is 124 if the time ran out.
set -euC
export LC_ALL=C

# The hosts of a sandbox are directories of the operator's machine, whose disk says nothing about a real cluster.
[ -z "${SANDBOX_ROOT:-}" ] || exit 3

dir=$1
while [ ! -e "$dir" ]; do
	dir=$(dirname "$dir")
done

# The file loses its name at once, so nothing is left however the script ends. The directory may belong to etcd's
# user, who must not be able to redirect the writes.
file=$(mktemp -u "$dir/.etcdplay-fsync.XXXXXXXX")
exec 3>"$file"
rm "$file"
[ -f /dev/fd/3 ]

# etcd also allocates its WAL beforehand where the file system can. 2300 bytes is the size of a typical record.
fallocate -l 1M /dev/fd/3 2>/dev/null || true
exec timeout "$3" sh -ec '
n=$1
while [ "$n" -gt 0 ]; do
	dd if=/dev/urandom bs=2300 count=1 conv=fdatasync >&3
	n=$((n - 1))
done' sh "$2"
