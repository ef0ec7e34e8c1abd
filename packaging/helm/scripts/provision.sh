#!/bin/bash
# After an installation or an upgrade: waits for the brokers, completes a change of their number, and creates what the values list.
# The arguments are options of `millrace apply`.
is_rolled_out() {
  expect_success "$(api GET "$STATEFUL_SET")"
  [ "$(number status observedGeneration)" = "$(number metadata generation)" ] &&
    [ "$(number status updatedReplicas)" = "$BROKERS" ] && [ "$(number status readyReplicas)" = "$BROKERS" ]
}
echo "waiting until $BROKERS brokers are updated and ready; if one is not, its own log says why"
until is_rolled_out; do sleep 1; done
echo "the brokers are ready"
voters=$(millrace cluster status --json | grep -cE '"part": "(leader|voter)"')
if [ "$voters" -gt "$VOTERS" ]; then
  echo "The cluster still has $voters voters. Run 'millrace cluster remove-voter ID' for each id from $VOTERS on, and upgrade again." >&2
  exit 1
fi
millrace cluster scale "$BROKERS" --first-id 0 --throttle "$THROTTLE" --timeout 7d ${SCALE_OPTION:+"$SCALE_OPTION"}
millrace partition elect --preferred >/dev/null || echo "some leaders return to their preferred brokers only later"

# The job of a rollback has no manifest, because old values would prune the topics that were created since.
[ -d /etc/millrace/manifest ] || exit 0

shopt -s nullglob
existing=$(millrace user list --json)
for file in /etc/millrace/users/*; do
  user=${file##*/} verb=create
  [[ $existing != *"\"user\": \"$user\""* ]] || verb=password
  millrace user $verb "$user" --password-file "$file"
done

for url in $SERVICE_URLS; do
  echo "waiting for $url"
  until curl --silent --fail --max-time 5 --cacert /etc/millrace/tls/ca.crt "$url/health"; do sleep 1; done
done
exec millrace apply -f /etc/millrace/manifest/manifest.yaml "$@"
