# A three-server Gopherwood ensemble: kubectl apply -f gopherwood.yaml
# Generated from the Helm chart by "make deploy". See docs/install/kubernetes.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: gopherwood.gopherwood.name
  labels:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
    app.kubernetes.io/version: "0.6.0"
  annotations:
    argocd.argoproj.io/sync-wave: "-1"
immutable: true
data:
  "gopherwood": Under another name the servers would get empty volumes.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "gopherwood"
  labels:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
    app.kubernetes.io/version: "0.6.0"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: "gopherwood"
      app.kubernetes.io/instance: "gopherwood"
  policyTypes: [Ingress]
  ingress:
    - from: # peer traffic
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: "gopherwood"
              app.kubernetes.io/instance: "gopherwood"
    - ports:
        - port: client
    - ports:
        - port: admin
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "gopherwood"
  labels:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
    app.kubernetes.io/version: "0.6.0"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "gopherwood"
      app.kubernetes.io/instance: "gopherwood"
---
# Client service: routes to ready servers.
apiVersion: v1
kind: Service
metadata:
  name: "gopherwood"
  labels:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
    app.kubernetes.io/version: "0.6.0"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
  ports:
    - name: client
      port: 2181
      targetPort: client
---
# Headless service: publishes each pod before it is ready, because servers must reach each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: gopherwood-headless
  labels:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
  ports:
    - name: client
      port: 2181
      targetPort: client
    - name: peer
      port: 2888
      targetPort: peer
    - name: admin
      port: 8080
      targetPort: admin
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "gopherwood"
  labels:
    app.kubernetes.io/name: "gopherwood"
    app.kubernetes.io/instance: "gopherwood"
    app.kubernetes.io/version: "0.6.0"
spec:
  replicas: 3
  serviceName: gopherwood-headless
  podManagementPolicy: Parallel # bootstrap needs all servers running
  updateStrategy: # without rollingUpdate: its default, partition 0, would recreate every deleted pod from a bad revision
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: "gopherwood"
      app.kubernetes.io/instance: "gopherwood"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "gopherwood"
        app.kubernetes.io/instance: "gopherwood"
      annotations:
        gopherwood/zoo.cfg: |
          dataDir=/data
          clientPort=2181
          quorumListenOnAllIPs=true
          # A single server is an ensemble of one, so that others can join it.
          standaloneEnabled=false
          maxClientCnxns=0
          tickTime=2000
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: gopherwood
                  app.kubernetes.io/name: gopherwood
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: gopherwood
          image: gopherwood:0.6.0
          imagePullPolicy: IfNotPresent
          command: [gopherwood, serve]
          args:
            - --config=/etc/gopherwood/zoo.cfg
            - --id=$(POD_INDEX)
            - --peers=0=gopherwood-0.gopherwood-headless.$(POD_NAMESPACE).svc:2888,1=gopherwood-1.gopherwood-headless.$(POD_NAMESPACE).svc:2888,2=gopherwood-2.gopherwood-headless.$(POD_NAMESPACE).svc:2888
          env:
            - name: POD_INDEX # the pod ordinal is the server ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: GOPHERWOOD_ADMIN # default for gopherwood cluster under kubectl exec
              value: gopherwood-0.gopherwood-headless.$(POD_NAMESPACE).svc:8080,gopherwood-1.gopherwood-headless.$(POD_NAMESPACE).svc:8080,gopherwood-2.gopherwood-headless.$(POD_NAMESPACE).svc:8080
          ports:
            - name: client
              containerPort: 2181
            - name: peer
              containerPort: 2888
            - name: admin
              containerPort: 8080
          startupProbe: # responds while the data is still loading
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe: # joined and caught up
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /data
            - name: data # for an uploaded snapshot, and the backup of gopherwood migrate; an emptyDir would block kubectl drain
              mountPath: /tmp
              subPath: tmp
            - {name: name-record, mountPath: /etc/name-record, readOnly: true}
            - name: config
              mountPath: /etc/gopherwood
              readOnly: true
      volumes:
        - name: config
          downwardAPI:
            items:
              - path: zoo.cfg
                fieldRef:
                  fieldPath: metadata.annotations['gopherwood/zoo.cfg']
        - name: name-record
          configMap:
            name: gopherwood.gopherwood.name
            items: [{key: "gopherwood", path: name}]
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 8Gi
