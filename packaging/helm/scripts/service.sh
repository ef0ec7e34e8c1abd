#!/bin/bash
# Starts a service. Other instances reach it under the DNS name of the pod's address, for which the certificate is valid.
echo "${PROPERTIES//'{pod}'/${POD_IP//[.:]/-}}" >/tmp/service.properties
exec millrace "$ROLE" --config /tmp/service.properties
