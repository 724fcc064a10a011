{{/* What gopherwood ark serve is told. It does not depend on replicaCount, so scaling restarts no server. */}}
{{- define "ark.args" -}}
- --id=$(POD_INDEX)
- --masters={{ include "ark.metadataServers" (dict "root" . "format" "%[1]d=%[2]s:7400") }}
- --address={{ include "ark.host" (dict "root" . "server" "$(POD_INDEX)") }}:7400
- --listen=:7400 # DNS may still have the pod's previous address
- --cluster-name=$(POD_NAMESPACE)/{{ include "gopherwood.fullname" . }}
- --copies={{ int .Values.initialCopies }}
- --wait-for={{ max .Values.initialCopies .Values.metadataServers }}
- --data-dir=/data
{{- range until (int .Values.persistence.disks.count) }}
- --disk=/disks/{{ . }}
{{- end }}
{{- if .Values.tls.enabled }}
- --tls-cert=/etc/ark-tls/server/tls.crt
- --tls-key=/etc/ark-tls/server/tls.key
- --tls-ca=/etc/ark-tls/server/ca.crt
{{- end }}
{{- with .Values.extraFlags }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Spreads all servers evenly over the failure domains, and if possible also the metadata servers among them. */}}
{{- define "ark.spread" -}}
{{- $selector := include "gopherwood.selector" . | fromYaml | toJson -}}
topologySpreadConstraints:
  - topologyKey: {{ quote .Values.failureDomain }}
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    labelSelector: {matchLabels: {{ $selector }}}
  - topologyKey: {{ quote .Values.failureDomain }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{ $selector }}
      matchExpressions:
        - key: apps.kubernetes.io/pod-index
          operator: In
          values: {{ seq (int .Values.metadataServers) | splitList " " | toJson }}
{{- end }}

{{/* Writes the node's failure domain to /data/rack. Only this container gets a token. */}}
{{- define "ark.rackContainer" -}}
- name: failure-domain
  image: {{ include "gopherwood.image" . }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  command: [bash, -euo, pipefail, -c, {{ .Files.Get "files/failure-domain.sh" | toJson }}]
  env:
    - {name: LABEL, value: {{ quote .Values.failureDomain }}}
    - name: NODE_NAME
      valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
  resources: {{- toYaml .Values.resources | nindent 4 }}
  securityContext: {{- toYaml .Values.containerSecurityContext | nindent 4 }}
  volumeMounts:
    - {name: data, mountPath: /data}
    - {name: token, mountPath: /token, readOnly: true}
{{- end }}

{{- define "ark.podTemplate" -}}
{{- $server := dict "root" . "role" "server" -}}
{{- $readsNodes := include "ark.readsNodes" . -}}
metadata:
  labels:
    {{- include "gopherwood.selector" . | nindent 4 }}
    {{- with .Values.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- with mergeOverwrite (include "ark.scrape" (dict "root" . "port" 7402) | fromYaml) .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- with include "gopherwood.placement" . | trim }}{{ . | nindent 2 }}{{ end }}
  {{- if $readsNodes }}
  {{- if not .Values.topologySpreadConstraints }}{{ include "ark.spread" . | nindent 2 }}{{ end }}
  serviceAccountName: {{ include "gopherwood.fullname" . | quote }}
  initContainers: {{- include "ark.rackContainer" . | nindent 4 }}
  {{- end }}
  containers:
    - name: ark
      image: {{ include "gopherwood.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      {{- if $readsNodes }}
      command: [sh, -c, 'exec gopherwood ark serve --rack="`cat /data/rack`" "$@"', sh]
      {{- else }}
      command: [gopherwood, ark, serve, --rack=$(NODE_NAME)]
      {{- end }}
      args: {{- include "ark.args" . | nindent 8 }}
      env:
        - name: POD_INDEX
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        {{- include "ark.env" $server | nindent 8 }}
        {{- with .Values.extraEnvVars }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        - {name: ark, containerPort: 7400}
        - {name: raft, containerPort: 7401}
        - {name: admin, containerPort: 7402}
      # A new pod is not ready, and so a rollout does not continue, until the whole cluster has full redundancy. The pod
      # serves meanwhile. A refill can take days, so the probe practically never gives up.
      startupProbe:
        httpGet: {path: "/readyz?redundancy", port: admin}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 100000000
      livenessProbe:
        httpGet: {path: /healthz, port: admin}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 30
      readinessProbe:
        httpGet: {path: /readyz, port: admin}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 2
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- toYaml .Values.containerSecurityContext | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- range until (int .Values.persistence.disks.count) }}
        - {name: disk{{ . }}, mountPath: /disks/{{ . }}}
        {{- end }}
        {{- include "ark.secretMount" $server | nindent 8 }}
        - {name: name-record, mountPath: /etc/name-record, readOnly: true}
  volumes:
    {{- include "gopherwood.nameVolume" . | nindent 4 }}
    {{- include "ark.secretVolume" $server | nindent 4 }}
    {{- if $readsNodes }}
    - name: token
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
    {{- end }}
{{- end }}

{{/* A claim's specification. Takes a size and a storageClass. */}}
{{- define "ark.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ eq . "-" | ternary "" . | quote }}
{{- end }}
resources: {requests: {storage: {{ .size }}}}
{{- end }}
