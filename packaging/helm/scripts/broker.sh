#!/bin/bash
# Completes the configuration with what only the pod knows, and starts the broker.
first_user() { printf '%s=%s\n' "$1" "$(sed 's/[\\ ]/\\&/g' "/etc/millrace/credentials/$2")"; }
{
  first_user admin admin
  for role in registry connect sql metrics; do first_user "millrace-$role" $role; done
} >/tmp/users

properties=${PROPERTIES//'{id}'/$POD_INDEX}
{
  [ ! -s /tmp/rack ] || echo "broker.rack=$(</tmp/rack)"
  echo "${properties//'{node_port}'/$((EXTERNAL_PORT + 1 + POD_INDEX))}"
} >"$MILLRACE_CONFIG"
if [ "$MAINTENANCE" = true ]; then
  echo "the broker is not started, because brokers.maintenance is set"
  trap 'exit 0' TERM
  sleep infinity &
  wait $!
fi
exec millrace server --config "$MILLRACE_CONFIG"
