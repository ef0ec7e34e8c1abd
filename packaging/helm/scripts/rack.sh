#!/bin/bash
# Leaves the zone of the pod's node for broker.sh. The file is empty if the node has no such label.
expect_success "$(api GET "/api/v1/nodes/$NODE_NAME")"
sed -n "/^    \"labels\": {/,/^    }/s|^ *\"$RACK_LABEL\": \"\(.*\)\".*|\1|p" /tmp/response >/tmp/rack
