{{/* What the charts gopherwood and ark share. Edit it in the chart gopherwood; "make deploy" copies it. */}}

{{- define "gopherwood.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimAll "-._" }}
{{- end }}

{{/* The pods' names are this and a number. A service's name starts with a letter, and has 63 characters and no dot. */}}
{{- define "gopherwood.fullname" -}}
{{- $name := .Release.Name -}}
{{- if not (contains (include "gopherwood.name" .) $name) -}}
{{- $name = printf "%s-%s" $name (include "gopherwood.name" .) -}}
{{- end -}}
{{- if regexMatch "^[0-9]" $name -}}
{{- $name = printf "%s-%s" .Chart.Name .Release.Name -}}
{{- end -}}
{{- .Values.fullnameOverride | default $name | replace "." "-" | trunc 50 | trimAll "-" }}
{{- end }}

{{- define "gopherwood.selector" -}}
app.kubernetes.io/name: {{ include "gopherwood.name" . | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The pods of the chart's jobs. */}}
{{- define "gopherwood.checkSelector" -}}
app.kubernetes.io/name: {{ include "gopherwood.name" . }}-check
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* Not empty if upgrades are checked. With --reuse-values the key may be missing. */}}
{{- define "gopherwood.checksUpgrades" -}}
{{- if dig "enabled" true (get .Values "upgradeCheck" | default dict) }}true{{ end }}
{{- end }}

{{- define "gopherwood.labels" -}}
{{ include "gopherwood.selector" . }}
app.kubernetes.io/version: {{ include "gopherwood.labelValue" .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "gopherwood.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end }}

{{- define "gopherwood.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* A version as a valid label value. Flux appends "+REVISION" to the chart's. */}}
{{- define "gopherwood.labelValue" -}}
{{ regexReplaceAll "[^-A-Za-z0-9_.]" . "_" | trunc 63 | trimAll "-_." }}
{{- end }}

{{/* On which nodes the pods run. */}}
{{- define "gopherwood.placement" -}}
{{- $others := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "gopherwood.selector" . | fromYaml)) -}}
{{- $preset := dict -}}
{{- if eq .Values.podAntiAffinityPreset "soft" -}}
{{- $preset = dict "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $others))) -}}
{{- else if eq .Values.podAntiAffinityPreset "hard" -}}
{{- $preset = dict "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $others)) -}}
{{- end -}}
{{- with .Values.affinity | default $preset }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.topologySpreadConstraints }}
topologySpreadConstraints: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* Under another name the servers would get new volumes. */}}
{{- define "gopherwood.checkName" -}}
{{- $name := include "gopherwood.fullname" . -}}
{{- if and .Release.IsUpgrade (not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) -}}
{{- range dig "items" list (lookup "apps/v1" "StatefulSet" .Release.Namespace "") -}}
{{- $labels := dig "metadata" "labels" dict . -}}
{{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq (get $labels "helm.sh/chart" | splitList "-" | initial | join "-") $.Chart.Name) -}}
{{- fail (printf "renaming %s to %s would replace the servers with empty ones; restore nameOverride and fullnameOverride" .metadata.name $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
The same guard where lookup finds nothing. Kubernetes refuses to change this record, which ends a sync of Argo CD before
it prunes. kubectl applies the other objects regardless, but a server starts only if the record has its name.
*/}}
{{- define "gopherwood.nameRecord" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Chart.Name | lower }}.{{ .Release.Name }}.name
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  annotations:
    argocd.argoproj.io/sync-wave: "-1"
immutable: true
data:
  {{ include "gopherwood.fullname" . | quote }}: Under another name the servers would get empty volumes.
{{- end }}

{{- define "gopherwood.nameVolume" -}}
- name: name-record
  configMap:
    name: {{ .Chart.Name | lower }}.{{ .Release.Name }}.name
    items: [{key: {{ include "gopherwood.fullname" . | quote }}, path: name}]
{{- end }}

{{/* The source of a volume with tls.crt, tls.key and ca.crt. Takes secret, and caConfigMap, which may be empty. */}}
{{- define "gopherwood.tlsSource" -}}
{{- if .caConfigMap -}}
projected:
  defaultMode: 0440
  sources:
    - secret:
        name: {{ quote .secret }}
        items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]
    - configMap:
        name: {{ quote .caConfigMap }}
        items: [{key: ca.crt, path: ca.crt}]
{{- else -}}
secret: {secretName: {{ quote .secret }}, defaultMode: 0440}
{{- end -}}
{{- end }}

{{- define "gopherwood.checkPodLabels" -}}
{{- $own := include "gopherwood.selector" . | fromYaml -}}
{{- range $key, $value := .Values.podLabels -}}
{{- if or (and (hasKey $own $key) (ne (get $own $key) $value)) (has $key (list "apps.kubernetes.io/pod-index" "statefulset.kubernetes.io/pod-name" "controller-revision-hash")) -}}
{{- fail (printf "podLabels.%s identifies the pods and cannot be set; remove it" $key) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* A Helm hook, up to its volumes and containers. Takes root, name, hook, annotations, and nodes: values with a
nodeSelector and tolerations. */}}
{{- define "gopherwood.hook" -}}
{{- $values := .root.Values -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ quote .name }}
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
        {{- range $key, $value := .annotations }}
        {{ $key }}: {{ toJson $value }}
        {{- end }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with $values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- toYaml $values.podSecurityContext | nindent 8 }}
      {{- with .nodes.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .nodes.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}

{{- define "gopherwood.disruptionBudget" -}}
{{- if .Values.pdb.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "gopherwood.fullname" . | quote }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "gopherwood.selector" . | nindent 6 }}
{{- end }}
{{- end }}

{{/* The objects for the Prometheus operator and Grafana. Takes root, endpoints, and the dashboard's file. */}}
{{- define "gopherwood.monitoring" -}}
{{- $endpoints := .endpoints }}
{{- $dashboard := .dashboard }}
{{- $root := .root }}
{{- with $root.Values.metrics }}
{{- if .serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "gopherwood.fullname" $root | quote }}
  labels:
    {{- include "gopherwood.labels" $root | nindent 4 }}
    {{- with .serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "gopherwood.selector" $root | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    {{- $interval := .serviceMonitor.interval }}
    {{- range $endpoints }}
    - path: /metrics
      {{- toYaml . | nindent 6 }}
      interval: {{ $interval }}
      relabelings: # the pod's name, not its address, which changes
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
        - targetLabel: job # one job per ensemble, as the dashboard and alerts expect
          replacement: {{ $root.Release.Namespace }}/{{ include "gopherwood.fullname" $root }}
    {{- end }}
{{- end }}
{{- if .prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "gopherwood.fullname" $root | quote }}
  labels:
    {{- include "gopherwood.labels" $root | nindent 4 }}
    {{- with .prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- $root.Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gopherwood.fullname" $root }}-dashboard
  labels:
    {{- include "gopherwood.labels" $root | nindent 4 }}
    {{- with .dashboard.labels }}{{ toYaml . | nindent 4 }}{{ end }}
data:
  {{ $dashboard }}: |
    {{- $root.Files.Get (print "files/" $dashboard) | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
