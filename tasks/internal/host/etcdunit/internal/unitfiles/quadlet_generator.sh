# Runs the host's Quadlet generator on a temporary copy of its files, and prints the unit $1. The other arguments are
# Quadlet's directories. Standard input has files that replace those of the copy: a line "F PATH", and then a line
# "L TEXT" for each line of that file. If no unit is printed, standard error says why.
unit=$1
shift

generator=
for dir in /run /etc /usr/local/lib /usr/lib /lib; do
	candidate=$dir/systemd/system-generators/podman-system-generator
	if [ -z "$generator" ] && [ -x "$candidate" ]; then generator=$candidate; fi
done
if [ -z "$generator" ]; then
	echo "the host does not have podman-system-generator" >&2
	exit 1
fi

copy=$(mktemp -d) || exit 1
trap 'rm -rf "$copy"' EXIT
copy=$(cd "$copy" && pwd -P) && cd "$copy" && mkdir generated || exit 1

# Only Quadlet's own files are copied: a volume with a relative path may have etcd's data in the same directory.
search=
for dir; do
	mkdir -p "$copy$dir"
	search=${search:+$search:}$copy$dir
	find -L "$dir" -path /etc/containers/systemd/users -prune -o -type f \( \
		-name '*.container' -o -name '*.volume' -o -name '*.network' -o -name '*.image' -o -name '*.build' -o \
		-name '*.pod' -o -name '*.kube' -o -name '*.artifact' -o -path '*.d/*.conf' \) -print 2>/dev/null |
		while IFS= read -r file; do
			mkdir -p "$copy${file%/*}" && cat "$file" >"$copy$file"
		done 2>/dev/null
done

while IFS= read -r line; do
	case $line in
	F*) file=$copy${line#F } && mkdir -p "${file%/*}" && : >"$file" ;;
	L*) printf '%s\n' "${line#L }" >>"$file" ;;
	esac || exit 1
done

# The generator also fails for the broken file of another container, so only its output counts. It resolves relative
# paths from the copy, whose name is therefore removed.
QUADLET_UNIT_DIRS=$search "$generator" -no-kmsg-log "$copy/generated" 2>&1 </dev/null | sed "s|$copy||g" >&2
[ -f "generated/$unit" ] && sed "s|$copy||g" "generated/$unit"
