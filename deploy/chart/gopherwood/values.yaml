# Installation, scaling, upgrades and migration: docs/install/kubernetes.md.

# Number of servers: 1, 3 or 5. Before lowering it, see docs/install/kubernetes.md#scaling.
replicaCount: 3

image:
  repository: gopherwood
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: "" # name of the pods, services and volumes

# zoo.cfg keys (docs/reference/configuration.md). The chart itself sets ports, servers, the data directory and TLS.
config:
  tickTime: 2000
  maxClientCnxns: 0 # connections per client address; 0 is unlimited, since clients may share an address

extraFlags: [] # flags for gopherwood serve, such as --log-format=json
extraEnvVars: [] # same format as a container's env
extraVolumes: [] # same format as a pod's volumes, such as a secret with a keytab or a SASL users file
extraVolumeMounts: [] # same format as a container's volumeMounts

service:
  type: ClusterIP
  ports:
    client: 2181
  annotations: {}

persistence:
  enabled: true # if false, a replaced pod starts empty and resynchronizes from the leader
  storageClass: "" # default: the cluster's
  size: 8Gi # with a unit
  accessModes: [ReadWriteOnce]
  annotations: {}
  log: # a second volume for the Raft log (dataLogDir), so that writes do not wait for snapshots
    enabled: false
    storageClass: "" # default: the cluster's
    size: 8Gi # with a unit; at least 1Gi, and twice the size of a snapshot
    move: "" # in an existing release: to-log-volume, or to-data-volume to go back: docs/install/kubernetes.md#log-volume

# The tree is in memory: about 290 MiB for a million znodes of 100 bytes, and twice that during a restore. Near the
# memory limit, writes that add data are refused.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

# Secrets with tls.crt, tls.key and ca.crt, as created by cert-manager.
tls:
  client:
    enabled: false # adds a TLS port; the plaintext port stays open
    existingSecret: ""
    caConfigMap: "" # a ConfigMap whose ca.crt replaces the secret's, such as a bundle of trust-manager
    port: 2281
    auth: none # client certificates signed by ca.crt: none, want or need (mutual TLS)
  quorum:
    enabled: false # mutual TLS between servers
    existingSecret: "" # the certificate must name the pods: docs/install/kubernetes.md#tls
    caConfigMap: ""

# A job refuses an upgrade or a rollback if its configuration is invalid, or if it would lose the quorum.
upgradeCheck:
  enabled: true # to skip it once: helm upgrade --no-hooks

pdb:
  create: true # allows one eviction at a time

podAntiAffinityPreset: soft # one server per node: soft (preferred), hard (required) or none
affinity: {} # overrides the preset
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
terminationGracePeriodSeconds: 30 # a server needs up to 12 to transfer leadership and finish in-flight requests

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# Only servers can reach the peer port. clients and monitors are lists of NetworkPolicy peers; empty allows all.
networkPolicy:
  enabled: true
  clients: []
  monitors: [] # the admin port, with /metrics

metrics:
  annotations: true # prometheus.io/* pod annotations, unless the ServiceMonitor is enabled
  serviceMonitor: # these three need the Prometheus operator, or Grafana's sidecar
    enabled: false
    interval: 15s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"
