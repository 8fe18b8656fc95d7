# Number of nodes: odd, 3 or more. The nodes of a running release are its members for good; do not change it on one.
replicas: 3

image:
  repository: walnut
  # Empty = the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent

# Identity of the cluster; nodes of another are refused. Empty = <namespace>-<release>.
clusterId: ""

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

ports:
  client: 7420
  peer: 7421
  http: 7422

tls:
  # true, false or auto. With auto, a new release uses TLS, and an upgrade leaves it on or off as it is.
  enabled: auto
  # A secret with ca.crt, tls.crt and tls.key for the nodes, with the common name peer:*. Empty = the chart creates a CA and
  # certificates, and keeps them over upgrades. Set it if you deploy the output of `helm template`, which cannot keep them.
  existingSecret: ""
  # A secret of the same form for `kubectl exec ... walnut`, with the common name admin:NAME. Empty = the chart issues one; with
  # existingSecret, commands in the pods can then only show the status.
  adminSecret: ""
  # The remaining values are for the chart's own CA.
  # Services that get a certificate: "orders" is client:orders in the secret <name>-client-orders.
  clients: []
  # Further DNS names under which clients reach the nodes.
  extraHosts: []
  # How long a certificate is valid. The CA is valid for 3650 days.
  days: 1825
  # Raise it to renew all certificates. The CA stays, and the pods do not restart.
  revision: 1

# Rights of clients (SECURITY.md). Without rules or a secret, every client certificate of the CA may do everything.
access:
  # The access file, e.g. rights: [{who: "client:orders", logs: "orders/*", verbs: [create, append, read]}].
  rules: {}
  # The text of a key set for JWTs, which the rules name as jwks.json.
  jwks: ""
  # Instead of both: a secret with access.yaml and the key set that it names.
  existingSecret: ""

# Further configuration of every node, as in walnut.yaml (docs/CONFIGURATION.md), e.g. wal: {segment-size: 64MiB}.
config: {}

# Heap of the JVM; leave the container about as much again for buffers and mapped segments.
heap: 512m

resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 1536Mi

persistence:
  size: 10Gi
  # Empty = the default class.
  storageClassName: ""
  # True where volumes come owned by root and Kubernetes does not apply fsGroup to them, as with host paths: a container that
  # runs as root gives each pod's volume to the node before it starts.
  takeOwnership: false

# How many nodes may be gone by intent at once; more than one of three would cost the majority.
podDisruptionBudget:
  maxUnavailable: 1

terminationGracePeriodSeconds: 30

nodeSelector: {}
tolerations: []
affinity: {}
