# Installation: docs/ark/tutorial.md. Scaling, upgrades and access: docs/ark/kubernetes.md.

# Number of servers; pod N is server N. Before lowering it, see docs/ark/kubernetes.md#scaling.
replicaCount: 3
# So many of the first servers also keep the metadata: 1, 3 or 5. It cannot be changed later.
metadataServers: 3
# The replication factor of a new file system. "gopherwood ark config --copies" changes it later.
initialCopies: 3
# The node label of a failure domain, such as topology.kubernetes.io/zone. Replicas are spread over its values.
# Any label but this one needs a cluster role that may read nodes, which the chart creates.
failureDomain: kubernetes.io/hostname

image:
  repository: gopherwood
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: "" # name of the pods, services and volumes

extraFlags: [] # flags for gopherwood ark serve, such as --log-format=json
extraEnvVars: [] # for the servers; same format as a container's env

persistence: # each server's volumes
  metadata: # use an SSD; it needs three times the size of the namespace
    size: 8Gi
    storageClass: "" # default: the cluster's
  disks: # for file data
    count: 2 # it cannot be changed later
    size: 8Gi
    storageClass: ""

# A server fits its cache and buffers to the memory limit, which must be at least 256Mi plus 128Mi for each disk.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

# Mutual TLS. Choose it at install time. Each secret has tls.crt, tls.key and ca.crt: docs/ark/kubernetes.md#tls.
tls:
  enabled: false
  serverSecret: "" # role server, for *.NAME-headless.NAMESPACE.svc
  clientSecret: "" # role writer, for the mounts and the chart's jobs; reader is enough with mount.readOnly
  monitoringSecret: "" # role reader, for the ServiceMonitor
  caConfigMap: "" # a ConfigMap whose ca.crt replaces the secrets', such as a bundle of trust-manager

# A privileged DaemonSet mounts Ark on each node. Pods get that mount and the Python API through a volume claim.
mount:
  enabled: true
  namespaces: [] # that get the claims, besides the release's. Any pod in them can reach all files
  readOnly: false # makes both claims read-only
  # Refuses pods with readOnly: true on the writable claim, where it has no effect, and changes of tls.enabled and
  # hostPath. It needs the right to create a ValidatingAdmissionPolicy, and is omitted before Kubernetes 1.30.
  admissionPolicy: true
  memory: 512MiB # gopherwood ark mount --memory
  cacheTimeout: 1s
  updateStrategy: OnDelete # or RollingUpdate. A restart of a mount breaks the files that are open through it
  imageTag: "" # default: the servers'; but with OnDelete, helm upgrade keeps the tag of running mounts
  hostPath: /run/gopherwood-volumes # must be on a shared mount; it cannot be changed later
  resources: # a limit needs room for the Python API's buffers, which are up to 16 MiB for each process
    requests:
      cpu: 100m
      memory: 512Mi
  nodeSelector: {}
  tolerations: [{operator: Exists}]
  priorityClassName: system-node-critical # a node that shuts down stops such pods after the others

# RollingUpdate restarts one server at a time, and waits for full redundancy. With OnDelete you delete the pods.
updateStrategy: RollingUpdate

# A job refuses an upgrade or a rollback if its configuration is invalid, or if it would put data at risk.
upgradeCheck:
  enabled: true # to skip it once: helm upgrade --no-hooks

pdb:
  create: true # allows one eviction at a time

podAntiAffinityPreset: soft # one server per node: soft (preferred), hard (required) or none
affinity: {} # overrides the preset
topologySpreadConstraints: [] # default: evenly over the failure domains
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
terminationGracePeriodSeconds: 30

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

# Only the servers, the mounts and the chart's jobs can reach the data. The lists have NetworkPolicy peers.
networkPolicy:
  enabled: true
  clients: [] # further ones that may connect to the servers, such as pods that use the Go package
  monitors: [] # that may reach the admin port, with /metrics; empty allows all

metrics:
  annotations: true # prometheus.io/* pod annotations, unless the ServiceMonitor or TLS is enabled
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
