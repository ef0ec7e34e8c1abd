#!/bin/bash
# Writes a record through each broker, reads them all, and asks each service for its health.
topic=_helm-test-$RANDOM$RANDOM
millrace topic create "$topic" --partitions "$BROKERS"
trap 'millrace topic delete "$topic" --yes' EXIT
partitions=$(seq 0 $((BROKERS - 1)))
for partition in $partitions; do echo "$partition" | millrace produce "$topic" --partition "$partition"; done
[ "$(millrace consume "$topic" --from beginning --exit-at-end | sort -n)" = "$partitions" ]
for url in $SERVICE_URLS; do curl --silent --show-error --fail --max-time 10 --cacert /etc/millrace/tls/ca.crt "$url/health"; done
