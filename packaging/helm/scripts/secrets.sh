#!/bin/bash
# Creates the Secrets that do not exist yet, and renews the certificate. Those that exist are mounted below /etc/millrace.
# Helm does not own them, so they outlive the release, as its volumes do.
cd /tmp || exit

# store NAME FILE...: creates a Secret, or replaces it if `replace` is set.
store() {
  local path=/api/v1/namespaces/$NAMESPACE/secrets method=POST file
  [ -z "${replace:-}" ] || { path+=/$1; method=PUT; }
  {
    printf 'apiVersion: v1\nkind: Secret\nmetadata:\n  name: %s\n  labels: %s\ndata:\n' "$1" "$LABELS"
    for file in "${@:2}"; do echo "  $file: \"$(base64 -w0 "$file")\""; done
  } >secret.yaml
  expect_success "$(api $method "$path" --data-binary @secret.yaml)"
  echo "stored the Secret $1"
}

new_certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc "$@"; }

if [ -n "$CREATES_CREDENTIALS" ] && [ ! -e /etc/millrace/credentials/admin ]; then
  keys=(admin node registry connect sql metrics token forwarding)
  for key in "${keys[@]}"; do openssl rand -hex 24 | tr -d '\n' >"$key"; done
  store "$NAME-credentials" "${keys[@]}"
fi

[ -n "$CERTIFICATE_NAMES" ] || exit 0
echo "$CERTIFICATE_NAMES" >names
current=/etc/millrace/tls
if cmp -s names $current/names && openssl x509 -in $current/tls.crt -checkend $((365 * 86400)); then exit 0; fi

if [ -e /etc/millrace/ca/ca.key ]; then
  cp /etc/millrace/ca/ca.{key,crt} .
elif [ -e $current/tls.crt ]; then
  echo "The Secret $NAME-ca is missing. Restore it, or delete $NAME-tls to get a new authority that no client trusts yet." >&2
  exit 1
else
  new_certificate -keyout ca.key -out ca.crt -days 7300 -subj "/CN=Millrace CA $(openssl rand -hex 4)" \
    -addext keyUsage=critical,keyCertSign,cRLSign
  store "$NAME-ca" ca.key ca.crt
fi
new_certificate -keyout tls.key -out tls.crt -days 825 -subj "/CN=$NAME" -CA ca.crt -CAkey ca.key \
  -addext basicConstraints=critical,CA:FALSE -addext extendedKeyUsage=serverAuth -addext "subjectAltName=$CERTIFICATE_NAMES"
[ ! -e $current/tls.crt ] || replace=yes
store "$NAME-tls" tls.key tls.crt ca.crt names
