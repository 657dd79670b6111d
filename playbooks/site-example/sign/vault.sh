#!/bin/sh
# Signs with Vault, which needs VAULT_ADDR and a login: --var 'sign_command=sign/vault.sh pki/sign/etcd'
# No test runs this example. The role must allow the names and addresses, server_flag and client_flag,
# and the kind of key (key_type=any).
set -eu
vault write -field=certificate "$1" csr=- format=pem_bundle exclude_cn_from_sans=true \
  common_name="$ETCDPLAY_CERT_COMMON_NAME" ttl="${ETCDPLAY_CERT_HOURS}h"
