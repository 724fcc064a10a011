{{- include "gopherwood.check" . }}
{{- $name := include "gopherwood.fullname" . }}
{{- $log := get .Values.persistence "log" | default dict }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  {{- if include "gopherwood.checksUpgrades" . }}
  annotations:
    gopherwood/upgrade-check: "true" # the network policy admits the chart's pre-upgrade job
  {{- end }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel # bootstrap needs all servers running
  updateStrategy: # without rollingUpdate: its default, partition 0, would recreate every deleted pod from a bad revision
    type: RollingUpdate
  {{- if not .Values.persistence.enabled }}
  minReadySeconds: 30 # without its volume, a new pod finds the others only when DNS caches have expired
  {{- end }}
  selector:
    matchLabels: {{- include "gopherwood.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "gopherwood.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        gopherwood/zoo.cfg: |
          {{- include "gopherwood.zooCfg" . | trim | nindent 10 }}
        {{- $scrape := dict }}
        {{- if and .Values.metrics.annotations (not .Values.metrics.serviceMonitor.enabled) }}
        {{- $scrape = dict "prometheus.io/scrape" "true" "prometheus.io/port" "8080" "prometheus.io/path" "/metrics" }}
        {{- end }}
        {{- with mergeOverwrite $scrape .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with include "gopherwood.placement" . | trim }}{{ . | nindent 6 }}{{ end }}
      {{- with get $log "move" }}
      initContainers:
        - name: move-log # does nothing once the log is in place, or if there is none yet
          image: {{ include "gopherwood.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - if [ -e /data/log/watermark ] || [ -e /data/log/location ]; then exec gopherwood cluster move-log --data-dir /data --to {{ eq . "to-log-volume" | ternary "/datalog" "/data" }}; fi
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          securityContext: {{- toYaml $.Values.containerSecurityContext | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: datalog
              mountPath: /datalog
      {{- end }}
      containers:
        - name: gopherwood
          image: {{ include "gopherwood.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [gopherwood, serve]
          args: {{- include "gopherwood.args" . | nindent 12 }}
          env:
            - name: POD_INDEX # the pod ordinal is the server ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- include "gopherwood.env" . | nindent 12 }}
          ports:
            - name: client
              containerPort: 2181
            {{- if .Values.tls.client.enabled }}
            - name: client-tls
              containerPort: {{ .Values.tls.client.port }}
            {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.containerSecurityContext | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: data # for an uploaded snapshot, and the backup of gopherwood migrate; an emptyDir would block kubectl drain
              mountPath: /tmp
              subPath: tmp
            {{- if get $log "enabled" }}
            - name: datalog
              mountPath: /datalog
            {{- end }}
            - {name: name-record, mountPath: /etc/name-record, readOnly: true}
            {{- include "gopherwood.configMounts" . | nindent 12 }}
      volumes:
        {{- include "gopherwood.configVolumes" . | nindent 8 }}
        {{- include "gopherwood.nameVolume" . | nindent 8 }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with .Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
    {{- if get $log "enabled" }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: datalog
        {{- with .Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with get $log "storageClass" }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ get $log "size" | default "8Gi" }}
    {{- end }}
  {{- end }}
