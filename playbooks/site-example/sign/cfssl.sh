#!/bin/sh
# Signs with cfssl: --var 'sign_command=sign/cfssl.sh ca.pem ca-key.pem'
# cfssl takes the names from the request.
set -eu
config=$(mktemp)
trap 'rm -f "$config"' EXIT
uses=$(echo "$ETCDPLAY_CERT_USES" | sed 's/\([a-z]*\)Auth/"\1 auth"/g')
cat >"$config" <<END
{"signing": {"default": {"expiry": "${ETCDPLAY_CERT_HOURS}h", "usages": ["signing", "key encipherment", $uses]}}}
END
answer=$(cfssl sign -ca "$1" -ca-key "$2" -config "$config" -)
printf '%s\n' "$answer" | cfssljson -stdout -bare
