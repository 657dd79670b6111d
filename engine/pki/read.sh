# Prints the time, and for each file a line with its state and then its public part.
# $1 and $2 are etcd's user and group. Each further argument is CONTENT:PATH.
user=$1 group=$2 as= able=
shift 2
public='/-----BEGIN (CERTIFICATE|(RSA )?PUBLIC KEY)-----[[:space:]]*$/,/-----/{p;d;}'
date +%s
ssl=$(openssl version 2>/dev/null) && echo openssl
if [ -n "$user" ]; then # only root can try to read a file as another user
  as="setpriv --reuid=$user --regid=${group:-$(id -g "$user" 2>/dev/null)} --init-groups --"
  if $as true 2>/dev/null; then able=user; else as=; [ "$(id -un)" != "$user" ] || able=user; fi
fi
echo "$able"
for f do
  p=.${f#*:} state=
  dir=${p%/*}
  while [ ! -d "$dir" ] && [ "$dir" != "${dir%/*}" ]; do dir=${dir%/*}; done
  [ ! -L "$p" ] || state=link
  if [ -x "$dir" ] && [ ! -f "$p" ]; then echo "@missing $state"; continue; fi
  [ -z "$able" ] || $as test -r "$p" || state="$state unreadable"
  if [ ! -r "$p" ]; then echo "@denied $state"; continue; fi
  if [ ! -s "$p" ]; then echo "@empty $state"; continue; fi
  echo "@ $state"
  case ${f%%:*} in
  secret) ;;
  key)
    if ! grep -q '^-----BEGIN.*PRIVATE KEY-----' "$p" || grep -q '^[-P].*[ ,]ENCRYPTED' "$p"; then :
    elif [ -z "$ssl" ]; then echo unknown
    else openssl pkey -in "$p" -passin pass: -pubout 2>/dev/null || [ $? = 1 ] || echo unknown
    fi ;;
  revocations)
    grep -q 'PRIVATE KEY-----' "$p" || { [ "$(wc -c <"$p")" -lt 200000 ] && base64 <"$p"; } || echo unknown ;;
  authorities) sed -nE -e "$public" -e '/^-----BEGIN [A-Z0-9 ]*-----[[:space:]]*$/p' "$p" ;;
  *) sed -nE "$public" "$p" ;;
  esac
  echo
done
