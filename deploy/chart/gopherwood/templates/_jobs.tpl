{{/* A Helm hook, up to its containers. Takes root, name and hook. */}}
{{- define "gopherwood.job" -}}
{{- $values := .root.Values -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .name }}
  labels: {{- include "gopherwood.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240 # less than Helm's own timeout
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: # not the servers' selector: services and the disruption budget must not count this pod
        {{- $own := include "gopherwood.checkSelector" .root | fromYaml }}
        {{- merge $own (dict "sidecar.istio.io/inject" "false") $values.podLabels | toYaml | nindent 8 }}
      annotations:
        linkerd.io/inject: disabled # a sidecar would keep the job from ending
        gopherwood/zoo.cfg: {{ include "gopherwood.zooCfg" .root | toJson }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with $values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- toYaml $values.podSecurityContext | nindent 8 }}
      {{- with $values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      volumes: {{- include "gopherwood.configVolumes" .root | nindent 8 }}
{{- end }}

{{/* A hook's container, apart from its name and command. It has the variables and the files of server 0, but not its data. */}}
{{- define "gopherwood.jobContainer" -}}
image: {{ include "gopherwood.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  - name: POD_INDEX
    value: "0"
  - name: POD_NAME
    valueFrom:
      fieldRef:
        fieldPath: metadata.name
  {{- include "gopherwood.env" . | nindent 2 }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: 500m, memory: 128Mi}
securityContext: {{- toYaml .Values.containerSecurityContext | nindent 2 }}
volumeMounts: {{- include "gopherwood.configMounts" . | nindent 2 }}
{{- end }}

{{/* The check before "helm upgrade" or "helm rollback". Takes root, name, command and mustAnswer. */}}
{{- define "gopherwood.checkJob" -}}
{{- $current := not (regexMatch "^v?0\\.[0-3]\\.[0-9]+$" .root.Values.image.tag) -}}
{{ include "gopherwood.job" (dict "root" .root "name" .name "hook" (print "pre-" .command)) }}
      containers:
        - name: check
          command: [gopherwood, cluster, check-restart]
          args:
            - --admin={{ include "gopherwood.admin" .root }}
            - --keep={{ until (int .root.Values.replicaCount) | join "," }}
            - --timeout=45s # longer than DNS caches keep the address of a replaced pod
            - --override-hint=to proceed anyway, use helm {{ .command }} --no-hooks
            {{- if $current }}
            - --descending
            {{- end }}
            {{- if not .mustAnswer }}
            - --allow-absent
            {{- end }}
          {{- include "gopherwood.jobContainer" .root | nindent 10 }}
        {{- if $current }}
        - name: configuration
          command: [gopherwood, serve, --dry-run]
          args: {{- include "gopherwood.args" .root | nindent 12 }}
          {{- include "gopherwood.jobContainer" .root | nindent 10 }}
        {{- end }}
{{- end }}
