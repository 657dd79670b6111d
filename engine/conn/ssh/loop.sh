# The loop. A request is a line and a script. The line has the length of the script in
# bytes; its number of lines, or 0 to read it with head; the mark that ends the answer;
# and the IDs of ledger entries to remove. Reading lines starts no process, but is slow
# for long scripts. The mark begins with p if a payload follows the script. If such a script
# fails, the loop ends: it would take the rest of the payload for requests. That is dropped
# instead, so that the sender gets the answer and no broken connection.
# The word after $READY is printf only if that is a builtin: the arguments of a program
# would be visible to all users.
if ! stat --printf '' / 2>/dev/null; then
	echo "the host's stat has no --printf, as in BusyBox; install coreutils and util-linux there" >&2
	exit 1
fi
printf '\n%s ' "$READY"
command -v printf
while IFS=' ' read -r N L K A <&3; do
	S=
	if [ "$L" = 0 ]; then
		S=$(head -c "$N" <&3 && printf .) || exit
		S=${S%.}
	fi
	while [ "$L" -gt 0 ]; do
		IFS= read -r X <&3 || exit
		S="$S$X
"
		L=$((L - 1))
	done
	case $S in
	:?) : ;; # nothing is asked but whether the shell answers
	*) (eval "$S") ;;
	esac
	S=$?
	printf '\n%s %s\n' "$K" "$S"
	printf '\n%s %s\n' "$K" "$S" >&2
	if [ -n "$A" ]; then
		set --
		for X in $A; do set -- "$@" "$X" "$X.in" "$X.pid" "$X.out" "$X.err" "$X.exit"; done
		(cd "$R" && exec rm -f -- "$@")
	fi
	case $K in p*) [ "$S" = 0 ] || exec cat <&3 >/dev/null ;; esac
done
