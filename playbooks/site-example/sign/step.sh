#!/bin/sh
# Signs with step-ca: --var 'sign_command=sign/step.sh PROVISIONER PASSWORD_FILE'
# No test runs this example. The provisioner must allow the validity (maxTLSCertDuration).
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cat >"$work/request.pem"
step ca sign --provisioner "$1" --provisioner-password-file "$2" --not-after "${ETCDPLAY_CERT_HOURS}h" \
  "$work/request.pem" "$work/certificate.pem" >&2
cat "$work/certificate.pem"
