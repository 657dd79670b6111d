# Prints what the kernel and systemd know of each directory in the arguments as a mount point, as NAME=VALUE.
# An empty line ends a directory. A host of a sandbox has no mounts.
[ -z "${SANDBOX_ROOT:-}" ] || exit 0
set -eu

# has_source succeeds if the device or file $1 is what is mounted from $2.
has_source() {
	case $1 in *=*) set -- "$(findfs "$1")" "$2" ;; esac
	[ "$1" = "$2" ] || [ "$1" -ef "$2" ] || [ "$1" -ef "$(cat "/sys/block/${2#/dev/}/loop/backing_file" 2>/dev/null)" ]
}

for dir; do
	echo "Dir=$dir"
	unit=$(systemd-escape --path --suffix=mount "$dir")
	systemctl show -p FragmentPath -p SourcePath -p UnitFileState -p NeedDaemonReload -p WantedBy -p RequiredBy -- "$unit"
	echo "Unit=$unit"
	if findmnt --fstab -lno TARGET | sed 's,\(.\)/$,\1,' | grep -qFx -- "$dir"; then
		echo InFstab=yes
	fi
	if [ -d "$dir" ] && mountpoint -q "$dir/."; then
		source=$(findmnt -nvo SOURCE -T "$dir" | tail -n 1)
		echo "Source=$source"
		echo "Type=$(findmnt -no FSTYPE -T "$dir" | tail -n 1)"
		echo "Options=$(findmnt -no OPTIONS -T "$dir" | tail -n 1)"
		# systemctl show has what is mounted now. Only the unit file has what the next boot mounts.
		what=$(systemctl cat -- "$unit" 2>/dev/null | sed -n 's/^ *What *= *//p' | tail -n 1)
		echo "What=$what"
		if [ "$what" -ef "$dir" ]; then
			echo "BoundFrom=$(readlink -f "$what")"
		elif has_source "$what" "$source"; then
			echo SameSource=yes
		fi
	fi
	echo
done
