# docs/operate/kubernetes.md explains how these values work together.

# Number of nodes: 1, 3, 5 or 7. Change it with `helm upgrade`, not with `kubectl scale`.
# Empty = the value `replicas`, which is its earlier name, or else 3.
replicaCount:

image:
  repository: walnut
  # Empty = the chart's appVersion, which is the tag that deploy/docker/build-image.sh gives the image.
  tag: ""
  # sha256:..., to pin the image.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of secrets for a private registry.
  pullSecrets: []

# Identity of the cluster; nodes of another are refused. Empty = <namespace>-<release>.
clusterId: ""

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# The client and peer ports cannot be changed by an upgrade, and neither can the two values above.
ports:
  client: 7420
  peer: 7421
  http: 7422
  kafka: 7423
  kafkaExternal: 7424
  rest: 7425

# Records over HTTP, at the clients' service. To allow web pages, set rest: {origins: "https://shop.example.com"} under `config`.
rest:
  enabled: false

# The port for Kafka clients. Its other settings go under `config`, e.g. kafka: {partitions: 6}.
kafka:
  enabled: false
  # Whether each node advertises a service of its own, whose address outlives the pod. Empty = true, except with tls.existingSecret,
  # whose certificate may lack the names of these services.
  podServices:
  # With external.enabled: the host name or address at which outside clients reach a pod's service; {pod} stands for the pod's name.
  # It is added to the nodes' certificate. Empty = with NodePort, the address of the pod's machine, which TLS needs in tls.extraIPs;
  # with LoadBalancer, no Kafka clients from outside.
  externalHost: ""
  # The node port of pod 0; the other pods get the following ones. Kubernetes cannot choose them, because the nodes advertise them.
  firstNodePort: 30023

# A service for each pod, for clients outside Kubernetes.
external:
  enabled: false
  # NodePort or LoadBalancer.
  type: NodePort
  # The node port of pod 0; the other pods get the following ones. 0 = Kubernetes chooses.
  firstNodePort: 0
  # externalTrafficPolicy of the services. Local keeps the clients' addresses, which a network policy and the audit log need, but a
  # node port then answers only on the machine of its pod. Empty = Cluster.
  trafficPolicy: ""
  # {pod} stands for the name of the service's pod.
  annotations: {}

# Limits who may connect to the pods. Only the nodes reach the peer port.
networkPolicy:
  enabled: false
  # Who reaches the client, REST and Kafka ports, like `from` in a NetworkPolicy. Empty = the pods of this namespace.
  clientsFrom: []
  # The same for the HTTP port, which has the metrics and the console.
  httpFrom: []

tls:
  # true, false or auto. With auto, a new release uses TLS, and an upgrade leaves it on or off as it is.
  enabled: auto
  # A secret with ca.crt, tls.crt and tls.key for the nodes, with the common name peer:*. Empty = the chart creates a CA and
  # certificates, and keeps them over upgrades.
  existingSecret: ""
  # A secret of the same form for `kubectl exec ... walnut`, with the common name admin:NAME. Empty = the chart issues one; with
  # existingSecret, commands in the pods can then only show the status, and scaling and `helm test` fail.
  adminSecret: ""
  # An issuer of cert-manager that issues the certificates instead of the chart, e.g. {name: walnut-ca, kind: Issuer}.
  issuerRef: {}
  # What creates the chart's own CA and certificates: helm, or a job in the cluster. Empty = helm, but job for `helm template`.
  issuedBy: ""
  # The remaining values are for the chart's own CA and for cert-manager.
  # Services that get a certificate: "orders" is client:orders in the secret <name>-client-orders.
  clients: []
  # Further DNS names and addresses under which clients reach the nodes.
  extraHosts: []
  extraIPs: []
  # How long a certificate is valid. Empty = 1825 with the chart's CA, which is valid for 3650 days, and 90 with cert-manager.
  days:
  # Raise it to renew the certificates of the chart's CA. The CA stays, and the pods do not restart.
  revision: 1

# Rights of clients (docs/operate/security.md). Without rules or a secret, every client certificate of the CA may do everything.
access:
  # The access file, e.g. rights: [{who: "client:orders", logs: "orders/*", verbs: [create, append, read]}].
  rules: {}
  # The text of a key set for JWTs, which the rules name as jwks.json.
  jwks: ""
  # If the rules name a URL for the key set, and its server has a CA of its own: that CA in PEM, which the rules name as jwks-ca.crt.
  jwksCa: ""
  # Instead of the values above: a secret with access.yaml and the files that it names.
  existingSecret: ""

# Tiered storage (docs/operate/object-storage.md). Its other settings go under `config`, e.g. tier: {s3: {timeout: 30s}}.
tier:
  # s3://BUCKET/PREFIX, or a directory on a volume that all pods share. Empty = off.
  location: ""
  # Amazon S3 needs the region, and another store its https://HOST:PORT. Empty = from AWS_REGION and AWS_ENDPOINT_URL.
  region: ""
  endpoint: ""
  # static, web-identity, container or instance. Empty = static.
  credentials: ""
  # For static credentials: a secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # A secret with ca.crt, if the store has a CA of its own.
  caSecret: ""
  # A secret with keys.json, from `walnut key-file create`. Empty = no encryption.
  encryptionSecret: ""

# Scheduled backups.
backup:
  # s3://BUCKET/PREFIX, or pvc://CLAIM for an existing claim. The backups go into a folder with the cluster's id. Empty = off.
  location: ""
  schedule: "0 3 * * *"
  # The number of backups to keep.
  keep: 7
  # As under `tier`. Empty = the value there.
  region: ""
  endpoint: ""
  credentials: ""
  credentialsSecret: ""
  caSecret: ""
  encryptionSecret: ""

# Only for `helm template`; see "Restoring" in docs/operate/kubernetes.md.
restore:
  # The id of the cluster whose backups to restore.
  from: ""
  # Further options of `walnut restore`, e.g. [--to-time=2026-01-31T09:30:00Z].
  options: []

# Further configuration of every node, as in walnut.yaml (docs/reference/configuration.md), e.g. wal: {segment-size: 64MiB}.
# Change ports with `ports`, not here, so that the services follow.
config: {}

# Further environment variables of all containers, e.g. [{name: WALNUT_LOG_LEVEL, value: DEBUG}].
extraEnv: []

metrics:
  # For the Prometheus Operator. `labels` are those by which your Prometheus selects these objects.
  serviceMonitor:
    enabled: false
    labels: {}
    interval: 15s
    # A secret with ca.crt, tls.crt and tls.key for Prometheus. Empty = the chart issues client:prometheus.
    tlsSecret: ""
  # The alerts and the dashboard cover every cluster that Prometheus scrapes, so enable them in one release only.
  prometheusRule:
    enabled: false
    labels: {}
    # The URL of your copy of docs/operate/runbooks.md, for the links in the alerts.
    runbookUrl: ""
  # A ConfigMap for Grafana's sidecar.
  dashboard:
    enabled: false
    # Empty = grafana_dashboard: "1".
    labels: {}

# Heap of the JVM, e.g. 2g. Empty = half of resources.limits.memory; the rest is for buffers and mapped segments.
heap: ""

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

# How long a node may take to recover its log before Kubernetes restarts it.
startupTimeoutSeconds: 3600

terminationGracePeriodSeconds: 30

# The pause between the restarts of a rolling change. It should cover the time for which your DNS servers cache a pod's old address.
# Kubernetes 1.34 makes this pause, but earlier versions may not.
minReadySeconds: 30

# Overrides the refusal of one change that could take the majority away. The refusal gives the value.
acceptRisk: ""

# Whether an init container asks the Kubernetes API for the zone of its machine. This creates a ClusterRole that may read nodes.
# It is not needed if pods get the label topology.kubernetes.io/zone.
lookUpZone: false

# For all pods, including those of hooks and tests.
nodeSelector: {}
tolerations: []
priorityClassName: ""
# An existing service account. The nodes get no token for the Kubernetes API.
serviceAccountName: ""
# Replaces the pods' securityContext as a whole. docs/operate/kubernetes.md has the value for OpenShift. Empty = {runAsNonRoot: true,
# runAsUser: 7420, runAsGroup: 7420, fsGroup: 7420, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}.
podSecurityContext: {}

# For the pods of the nodes.
podLabels: {}
podAnnotations: {}
affinity: {}
# Further volumes and where the node's container mounts them, e.g. for backups. As `volumes` and `volumeMounts` of a pod.
extraVolumes: []
extraVolumeMounts: []
# A constraint without a labelSelector gets that of the nodes. values-production.yaml has an example.
topologySpreadConstraints: []
