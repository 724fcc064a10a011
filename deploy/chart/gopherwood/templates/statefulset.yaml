{{- $name := include "gopherwood.fullname" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  {{- if include "gopherwood.checksUpgrades" . }}
  annotations:
    gopherwood/upgrade-check: "true" # the network policy admits the chart's pre-upgrade job
  {{- end }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel # bootstrap needs all servers running
  selector:
    matchLabels: {{- include "gopherwood.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "gopherwood.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/configmap.yaml") . | sha256sum }} # restarts the pods when the configuration changes
        {{- if and .Values.metrics.annotations (not .Values.metrics.serviceMonitor.enabled) }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with include "gopherwood.placement" . | trim }}{{ . | nindent 6 }}{{ end }}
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
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: GOPHERWOOD_ADMIN # default for gopherwood cluster under kubectl exec
              value: {{ include "gopherwood.admin" . }}
            {{- with .Values.extraEnvVars }}{{ toYaml . | nindent 12 }}{{ end }}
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
            - name: tmp # for an uploaded snapshot, and the backup of gopherwood migrate
              mountPath: /tmp
            - name: config
              mountPath: /etc/gopherwood
              readOnly: true
            {{- range $part := list "client" "quorum" }}
            {{- if (index $.Values.tls $part).enabled }}
            - name: tls-{{ $part }}
              mountPath: /etc/gopherwood-tls/{{ $part }}
              readOnly: true
            {{- end }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: config
          configMap:
            name: {{ $name }}
        {{- range $part := list "client" "quorum" }}
        {{- if (index $.Values.tls $part).enabled }}
        - name: tls-{{ $part }}
          secret:
            secretName: {{ (index $.Values.tls $part).existingSecret }}
            defaultMode: 0440
        {{- end }}
        {{- end }}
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
  {{- end }}
