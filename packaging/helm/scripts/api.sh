#!/bin/bash
# api METHOD PATH [OPTION]...: sends a request to Kubernetes, writes the response to /tmp/response and prints its status code.
api() {
  local account=/var/run/api host=$KUBERNETES_SERVICE_HOST
  [[ $host != *:* ]] || host="[$host]"
  curl --silent --show-error --retry 10 --retry-connrefused --max-time 20 --cacert $account/ca.crt \
    --header @<(echo "Authorization: Bearer $(<$account/token)") --header 'Content-Type: application/yaml' \
    --output /tmp/response --write-out '%{http_code}' --request "$1" "${@:3}" "https://$host:$KUBERNETES_SERVICE_PORT$2?pretty=true"
}

# Ends the script unless the status code is one of success.
expect_success() {
  [[ $1 != 2* ]] || return 0
  echo "Kubernetes has answered with the status $1:" >&2
  cat /tmp/response >&2
  exit 1
}

# number SECTION FIELD: a number directly below metadata, spec or status in the last response; 0 if it is absent.
number() {
  local found
  found=$(sed -n "/^  \"$1\": {/,/^  }/s/^    \"$2\": \([0-9]*\).*/\1/p" /tmp/response)
  echo "${found:-0}"
}
