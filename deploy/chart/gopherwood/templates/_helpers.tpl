{{- define "gopherwood.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* The pods' names are this and a number, and a DNS label has 63 characters. */}}
{{- define "gopherwood.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" }}
{{- else if contains (include "gopherwood.name" .) .Release.Name }}
{{- .Release.Name | trunc 50 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name (include "gopherwood.name" .) | trunc 50 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "gopherwood.selector" -}}
app.kubernetes.io/name: {{ include "gopherwood.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* The pods of the chart's jobs. */}}
{{- define "gopherwood.checkSelector" -}}
app.kubernetes.io/name: {{ include "gopherwood.name" . }}-check
app.kubernetes.io/instance: {{ .Release.Name }}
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

{{/* The name of server N for all namespaces. Kubernetes puts the pod's own namespace in. */}}
{{- define "gopherwood.host" -}}
{{ .name }}-{{ .server }}.{{ .name }}-headless.$(POD_NAMESPACE).svc
{{- end }}

{{/* All servers, as serve --peers takes them. */}}
{{- define "gopherwood.peers" -}}
{{- $name := include "gopherwood.fullname" . -}}
{{- range $n := until (int .Values.replicaCount) -}}
{{- if $n }},{{ end }}{{ $n }}={{ include "gopherwood.host" (dict "name" $name "server" $n) }}:2888
{{- end -}}
{{- end }}

{{/* All admin ports, for gopherwood cluster and top. */}}
{{- define "gopherwood.admin" -}}
{{- $name := include "gopherwood.fullname" . -}}
{{- range $n := until (int .Values.replicaCount) -}}
{{- if $n }},{{ end }}{{ include "gopherwood.host" (dict "name" $name "server" $n) }}:8080
{{- end -}}
{{- end }}

{{/* A version as a valid label value. Flux appends "+REVISION" to the chart's. */}}
{{- define "gopherwood.labelValue" -}}
{{ regexReplaceAll "[^-A-Za-z0-9_.]" . "_" | trunc 63 | trimAll "-_." }}
{{- end }}
