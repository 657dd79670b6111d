#!/bin/bash
# In a rehearsal, this takes the place of docker: it runs etcd without a container. Paths in the
# container become those of the volumes on the host.
[ "$1" = run ] || exit 0
shift
volumes=()
while [[ $1 == -* ]]; do
  option=$1 value=$2 both=2
  if [[ $1 == --*=* ]]; then
    option=${1%%=*} value=${1#*=} both=1
  fi
  case $option in
  --env-file)
    while IFS= read -r line; do
      [[ -z $line || $line == '#'* ]] || export "$line"
    done <"$SANDBOX_ROOT$value"
    ;;
  -e | --env) [[ $value != *=* ]] || export "$value" ;;
  -v | --volume) volumes+=("$value") ;;
  --entrypoint) entrypoint=$value ;;
  --rm | -d | -i | -t | -it | --detach | --init | --privileged | --read-only) both=1 ;;
  -*) ;; # all others have a value
  esac
  shift "$both"
done

# on_host prints a text whose paths in the container are those of the host.
on_host() {
  local text=$1 v host inside
  for v in "${volumes[@]}"; do
    IFS=: read -r host inside _ <<<"$v"
    if [[ $text == "$inside" || $text == "$inside"/* || $text == *="$inside" || $text == *="$inside"/* ]]; then
      text=${text/"$inside"/"$host"}
      break
    fi
  done
  printf %s "$text"
}

export ETCD_IMAGE_TAG=${1##*:}
shift
program=${entrypoint:-/usr/local/bin/etcd}
[[ -n $entrypoint || $1 != *etcd ]] || shift
for name in "${!ETCD_@}"; do
  export "$name=$(on_host "${!name}")"
done
for arg; do
  shift
  set -- "$@" "$(on_host "$arg")"
done
exec "$SANDBOX_PROGRAMS$(dirname "$program")/etcd" "$@"
