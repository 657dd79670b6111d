package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// writeEtcdRunner writes the program through which the etcd of each host is run: see
// supervisor.EtcdRunner.
func (s *Sandbox) writeEtcdRunner() error {
	programs := filepath.Join(s.Dir, supervisor.ProgramsDir)
	var hosts strings.Builder
	for _, h := range s.meta.Hosts {
		fmt.Fprintf(&hosts, "    %s) set -- %s %d %d ;;\n", shellword.Quote(h.Name), h.Address, h.ClientPort, h.PeerPort)
	}
	text := strings.NewReplacer(
		"@BOX@", shellword.Quote(s.Dir), "@PROGRAMS@", shellword.Quote(programs), "@FIRST@", firstStartDir, "@HOSTS@\n", hosts.String(),
	).Replace(runnerText)
	runner := filepath.Join(s.Dir, supervisor.EtcdRunner)
	if err := os.WriteFile(runner, []byte(text), 0o755); err != nil {
		return err
	}
	// Start scripts need the link before the supervisor creates one.
	link := filepath.Join(programs, s.layout().Program)
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		return err
	}
	return os.Symlink(runner, link)
}

const runnerText = `#!/bin/sh
# Runs the etcd of a host with its data and certificates below the host's root directory.
# The path of this file below the folder programs is that of etcd on the host.
set -e
: "${SANDBOX_ROOT:?}"
box=@BOX@
etcd=$0
program=$SANDBOX_ROOT${etcd#@PROGRAMS@}
if [ "$1" = --version ]; then
  exec "$program" "$@"
fi

# mapped prints a path of the host as it is on this machine. A start script may have had its
# own paths mapped before it runs etcd.
mapped() {
  case $1 in
    "$box"/*) printf %s "$1" ;;
    *) printf %s "$SANDBOX_ROOT$1" ;;
  esac
}

root=$(printf %s "$SANDBOX_ROOT" | sed 's/[\\&#]/\\&/g')
keys="s#(,(pub|priv)-key=)/#\1$root/#g" # in a value of auth-token

# keyed prints such a value with the paths of its keys mapped.
keyed() {
  case $1 in
    *"$box"/*) printf %s "$1" ;;
    *) printf %s "$1" | sed -E "$keys" ;;
  esac
}

# narrow copies its input, with the host's own address and ports in the place of all addresses, which here would be those
# of every host. Whoever reads the process can tell from the spelling what the settings say. It changes only the lines
# that match $1.
narrow() {
  lines=$1
  case ${SANDBOX_ROOT##*/} in
@HOSTS@
  esac
  sed -E "/$lines/ {
    s#://(0\.0\.0\.0|\[::\]):2379\b#://\1:$2#g; s#://(0\.0\.0\.0|\[::\]):2380\b#://\1:$3#g
    s#://0\.0\.0\.0:#://[::ffff:$1]:#g; s#://\[::\]:#://[0::ffff:$1]:#g
  }"
}

has_wildcard() { case $1 in *://0.0.0.0:* | *'://[::]:'*) ;; *) false ;; esac; }

# copied prints the path of a copy of a configuration file, whose own paths are below the root directory, too.
# It is in no host's directory: whoever reads the host finds only the original.
copied() {
  case $1 in "$box"/configuration-of-*) printf %s "$1"; return ;; esac
  copy=$box/configuration-of-${SANDBOX_ROOT##*/}.yml
  sed -E "s#^([[:space:]]*[a-z-]+-(dir|file): *[\"']?)/#\1$root/#; $keys" "$(mapped "$1")" >"$copy"
  if has_wildcard "$(cat "$copy")"; then
    narrowed=$(narrow 'listen-[a-z-]*urls' <"$copy")
    printf '%s\n' "$narrowed" >"$copy"
  fi
  if [ -f "$first" ]; then
    sed -i -E "/^[\"']?(initial-cluster(-state|-token)?|discovery[a-z-]*)[\"']?:/d" "$copy"
    printf "\ninitial-cluster: '%s'\ninitial-cluster-token: '%s'\ninitial-cluster-state: new\n" "$initial_cluster" "$token" >>"$copy"
  fi
  printf %s "$copy"
}

# The settings of real hosts name the members that their cluster had when they joined. The
# first cluster of a sandbox has other ones.
first=$box/@FIRST@/${SANDBOX_ROOT##*/}
if [ -f "$first" ]; then
  . "$first"
  unset ETCD_INITIAL_CLUSTER ETCD_INITIAL_CLUSTER_TOKEN ETCD_INITIAL_CLUSTER_STATE ETCD_DISCOVERY ETCD_DISCOVERY_SRV
fi

for name in DATA_DIR WAL_DIR CERT_FILE KEY_FILE TRUSTED_CA_FILE PEER_CERT_FILE PEER_KEY_FILE PEER_TRUSTED_CA_FILE CLIENT_CRL_FILE PEER_CRL_FILE \
  DISCOVERY_CACERT DISCOVERY_CERT DISCOVERY_KEY; do
  eval "value=\${ETCD_$name:-}"
  case $value in /*) export "ETCD_$name=$(mapped "$value")" ;; esac
done
for name in PEER CLIENT CLIENT_HTTP METRICS; do
  eval "value=\${ETCD_LISTEN_${name}_URLS:-}"
  if has_wildcard "$value"; then export "ETCD_LISTEN_${name}_URLS=$(printf %s "$value" | narrow .)"; fi
done
[ -z "$ETCD_AUTH_TOKEN" ] || ETCD_AUTH_TOKEN=$(keyed "$ETCD_AUTH_TOKEN")
[ -z "$ETCD_CONFIG_FILE" ] || ETCD_CONFIG_FILE=$(copied "$ETCD_CONFIG_FILE")

previous=
for arg do
  shift
  if [ -f "$first" ]; then
    case $previous$arg in
      --discovery*=* | -discovery*=*) continue ;;
      --discovery* | -discovery*) previous='left out '; continue ;;
      'left out '*) previous=; continue ;;
    esac
  fi
  case $previous$arg in
    --config-file=/* | -config-file=/*) arg=${arg%%=*}=$(copied "${arg#*=}") ;;
    -*listen-*-urls=* | 'listen '*) if has_wildcard "$arg"; then arg=$(printf %s "$arg" | narrow .); fi ;;
    *jwt,*-key=/*) arg=$(keyed "$arg") ;;
    --data-dir=/* | -data-dir=/* | --wal-dir=/* | -wal-dir=/* | -*-file=/* | \
      -*-cacert=/* | -*-cert=/* | -*-key=/*) arg=${arg%%=*}=$(mapped "${arg#*=}") ;;
    'config '/*) arg=$(copied "$arg") ;;
    'dir '/*) arg=$(mapped "$arg") ;;
  esac
  case $arg in
    --config-file | -config-file) previous='config ' ;;
    --data-dir | -data-dir | --wal-dir | -wal-dir | -*-file | -*-cacert | -*-cert | -*-key) previous='dir ' ;;
    -*listen-*-urls) previous='listen ' ;;
    *) previous= ;;
  esac
  set -- "$@" "$arg"
done
if [ -f "$first" ]; then # the last flag counts
  set -- "$@" --initial-cluster="$initial_cluster" --initial-cluster-token="$token" --initial-cluster-state=new
fi
exec "$program" "$@"
`
