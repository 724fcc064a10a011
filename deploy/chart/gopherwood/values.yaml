# How to install, scale, upgrade and move from ZooKeeper's charts: docs/install/kubernetes.md.

# Servers of the ensemble: 1, 3 or 5. A majority has to run. Before lowering it, see "Scaling" on that page.
replicaCount: 3

image:
  repository: gopherwood
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: "" # the pods, both services and the volumes are called by it

# Lines of zoo.cfg, as ZooKeeper has them: docs/operations/monitoring.md. Ports, servers, data and TLS are set elsewhere here.
config:
  tickTime: 2000
  maxClientCnxns: 0 # connections from one address; 0 for no limit, as many clients may share one

extraFlags: [] # of gopherwood serve, such as --log-format=json
extraEnvVars: [] # as in a pod

service:
  type: ClusterIP
  ports:
    client: 2181
  annotations: {}

persistence:
  enabled: true # without it a pod that is replaced begins with nothing and takes all from the others
  storageClass: "" # default: the cluster's
  size: 8Gi
  accessModes: [ReadWriteOnce]
  annotations: {}

# The tree is in memory: about 275 MiB for a million znodes of 100 bytes, and two of them during a restore.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

# Secrets as cert-manager makes them, with tls.crt, tls.key and ca.crt.
tls:
  client:
    enabled: false # a second port; that without TLS stays
    existingSecret: ""
    port: 2281
    auth: none # or want, need: whether clients show a certificate that ca.crt has signed
  quorum:
    enabled: false # between the servers
    existingSecret: "" # certificates have to name the pods: docs/install/kubernetes.md

# A job before each upgrade refuses it if a voter is unhealthy, or if a lower replicaCount would lose the quorum.
upgradeCheck:
  enabled: true # to skip it once: helm upgrade --no-hooks

pdb:
  create: true # one server at a time may be moved elsewhere

podAntiAffinityPreset: soft # servers on different nodes: soft, if possible; hard, or not at all; none
affinity: {} # takes the preset's place
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
terminationGracePeriodSeconds: 30 # a server needs up to 12 to hand leadership over and answer what is under way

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

# The port between the servers is for them alone. Who may use the others: lists of peers as in a NetworkPolicy, empty
# for all.
networkPolicy:
  enabled: true
  clients: []
  monitors: [] # the admin port, with /metrics

metrics:
  annotations: true # prometheus.io/scrape and so on at the pods, unless there is a ServiceMonitor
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
