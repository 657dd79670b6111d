#!/bin/sh
# Signs with openssl: --var 'sign_command=sign/openssl.sh ca.pem ca-key.pem'
# Further arguments are for openssl, such as -passin env:CA_PASSPHRASE.
set -eu
ca=$1 key=$2
shift 2
extensions=$(mktemp)
trap 'rm -f "$extensions"' EXIT
cat >"$extensions" <<END
basicConstraints = critical, CA:FALSE
keyUsage = critical, digitalSignature, keyEncipherment
extendedKeyUsage = $ETCDPLAY_CERT_USES
${ETCDPLAY_CERT_ALT_NAMES:+subjectAltName = $ETCDPLAY_CERT_ALT_NAMES}
END
openssl x509 -req -CA "$ca" -CAkey "$key" -set_serial "0x$(openssl rand -hex 16)" \
  -days "$ETCDPLAY_CERT_DAYS" -extfile "$extensions" "$@"
