# shellcheck shell=sh
# Paths must not begin with a dash.

has_selinux() { [ -e /sys/fs/selinux/enforce ]; }

# has_acl PATH: succeeds if it has an ACL. With uutils, any extended attribute counts.
has_acl() {
	case $(ls -dLn "$1" 2>/dev/null) in ??????????+*) return 0 ;; esac
	return 1
}

# keep_label FROM TO: gives TO the SELinux label of FROM. A file system that is mounted with one label for all files
# refuses even to set that label.
keep_label() {
	has_selinux || return 0
	old_label=$(stat -L -c %C "$1" 2>/dev/null) || return 0
	[ "$old_label" = "$(stat -L -c %C "$2" 2>/dev/null)" ] || chcon -- "$old_label" "$2" || {
		printf 'the SELinux label %s of %s cannot be kept\n' "$old_label" "$1" >&2
		return 1
	}
}

# label_as PATH TO [KIND]: gives TO the label that the host's policy has for PATH. It does nothing where the policy has
# none, as below /mnt.
label_as() {
	has_selinux || return 0
	new_label=$(matchpathcon -n -m "${3:-file}" "$1" 2>/dev/null) || return 0
	[ "$new_label" = '<<none>>' ] || chcon -- "$new_label" "$2"
}

# copy_attributes FROM TO: gives TO the mode and all extended attributes of FROM, which is a file or an empty
# directory. It fails if the ACL or the label cannot be kept. Others are left out if the kernel refuses them.
copy_attributes() {
	set -- "$1" "$2" -PT
	[ ! -d "$1" ] || set -- "$1" "$2" -RT
	cp "$3" --attributes-only --preserve=mode,xattr "$1" "$2" 2>/dev/null ||
		cp "$3" --attributes-only --preserve=mode "$1" "$2" || return
	check_acl "$1" "$2" && keep_label "$1" "$2"
}

# check_acl FROM TO: fails if only FROM has an ACL.
check_acl() {
	if has_acl "$1" && ! has_acl "$(readlink -f "$2")"; then # the ls of uutils follows no link for this
		printf 'the ACL of %s cannot be kept: cp or the file system does not support it\n' "$1" >&2
		return 1
	fi
}

# drop_signatures FILE: removes the attributes that sign other content. Coreutils cannot do that, so this uses what
# the host has. Nearly always there are none.
drop_signatures() {
	if command -v perl >/dev/null; then
		# shellcheck disable=SC2016 # it is perl
		perl -e '
			my %removexattr = ("3e00" => 197, "b700" => 14, "f300" => 14, "1500" => 218, "0016" => 233);
			open my $self, "<", "/proc/self/exe" or exit;
			read $self, my $head, 20;
			my ($class, $machine) = unpack "x4 C x13 H4", $head;
			exit unless $class == 2 && $removexattr{$machine};
			syscall $removexattr{$machine}, $ARGV[0], my $name = "security.$_" for qw(ima evm);
		' "$1" || :
	elif command -v setfattr >/dev/null; then
		setfattr -x security.ima "$1" || :
		setfattr -x security.evm "$1" || :
	fi 2>/dev/null
}
