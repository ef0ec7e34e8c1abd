#!/bin/bash
# Before Helm removes brokers, moves their data to the others. If this fails, Helm changes nothing.
# Other upgrades do not contact the brokers, so that they can repair a cluster that is down.

# The job of the last revision still runs if Helm gave up waiting for it. It would aim at the old number of brokers.
for job in "$JOBS-provision" "$JOBS-rollback"; do
  status=$(api DELETE "$job" --data 'propagationPolicy: Foreground')
  while [ "$status" != 404 ]; do
    expect_success "$status"
    sleep 1
    status=$(api GET "$job")
  done
done

status=$(api GET "$STATEFUL_SET")
if [ "$status" = 404 ]; then
  # Argo CD also runs this job before the first installation. And to grow volumes, the StatefulSet is deleted without its pods.
  status=$(api GET "$FIRST_SURPLUS_POD")
  [ "$status" != 404 ] || exit 0
  expect_success "$status"
else
  expect_success "$status"
  [ "$(number spec replicas)" -gt "$BROKERS" ] || exit 0
fi
exec millrace cluster scale "$BROKERS" --first-id 0 --drain-only --throttle "$THROTTLE" --timeout 7d
