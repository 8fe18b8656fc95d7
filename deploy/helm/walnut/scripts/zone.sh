#!/usr/bin/env bash
# Writes the zone of MACHINE to /tmp/zone; follows api.sh. A node must also start while the API is down, so a failure is only reported.
api GET "/api/v1/nodes/$MACHINE"
field topology.kubernetes.io/zone >/tmp/zone
[ -s /tmp/zone ] || report "find the label topology.kubernetes.io/zone of $MACHINE"
