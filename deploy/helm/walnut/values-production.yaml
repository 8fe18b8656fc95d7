# Values for a Kubernetes cluster with three zones. Needs Kubernetes 1.27 or later.

# Spreads the pods evenly, so that no zone has a majority, and therefore no machine. Without minDomains, Kubernetes would accept two
# zones if it found no third. With more zones and more than three pods, choose three zones in affinity.nodeAffinity: a pod that shares its
# zone cannot restart while another zone is empty.
topologySpreadConstraints:
  - {topologyKey: topology.kubernetes.io/zone, minDomains: 3}
lookUpZone: true

# With fewer than three zones, replace the values above by these, which give each pod a machine of its own:
# affinity:
#   podAntiAffinity:
#     requiredDuringSchedulingIgnoredDuringExecution:
#       - topologyKey: kubernetes.io/hostname
#         labelSelector: {matchLabels: {app.kubernetes.io/name: walnut, app.kubernetes.io/instance: RELEASE}}
