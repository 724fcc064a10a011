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

{{/* The pod of the pre-upgrade check. */}}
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
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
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

{{/* What the schema can't say. */}}
{{- define "gopherwood.check" -}}
{{- range $part := list "client" "quorum" -}}
{{- $tls := index $.Values.tls $part -}}
{{- if and $tls.enabled (not $tls.existingSecret) -}}
{{- fail (printf "tls.%s.enabled needs tls.%s.existingSecret, the name of a secret with tls.crt, tls.key and ca.crt" $part $part) -}}
{{- end -}}
{{- end -}}
{{- range $key, $_ := .Values.config -}}
{{- if or (hasPrefix "server." $key) (has $key (list "dataDir" "dataLogDir" "clientPort" "secureClientPort" "admin.serverPort" "admin.enableServer" "quorumListenOnAllIPs" "standaloneEnabled")) -}}
{{- fail (printf "config.%s is the chart's own to set; remove it" $key) -}}
{{- end -}}
{{- end -}}
{{- if not (has (index .Values.config "clientPortAddress" | default "0.0.0.0") (list "0.0.0.0" "::" "[::]")) -}}
{{- fail "config.clientPortAddress would keep clients from the pods; remove it, and restrict access with networkPolicy" -}}
{{- end -}}
{{- if and .Values.tls.client.enabled (has (int .Values.tls.client.port) (list 2181 2888 3888 8080)) -}}
{{- fail "tls.client.port is one of the chart's other ports; choose another, such as 2281" -}}
{{- end -}}
{{- include "gopherwood.checkProbes" . -}}
{{- end }}

{{/* The probes and the pre-upgrade check use plain HTTP on port 8080 of the pod's address. */}}
{{- define "gopherwood.checkProbes" -}}
{{- $remedy := "would keep the probes from the admin port; remove it, and restrict access with networkPolicy.monitors" -}}
{{- $everywhere := list "0.0.0.0" "::" "[::]" -}}
{{- $alsoPlain := or (has "--admin-tls-also-plain" .Values.extraFlags) (has "--admin-tls-also-plain=true" .Values.extraFlags) -}}
{{- range $key, $value := .Values.config -}}
{{- if or (and (eq $key "admin.serverAddress") (not (has $value $everywhere))) (and (eq $key "admin.forceHttps") (eq (toString $value | lower) "true")) -}}
{{- fail (printf "config.%s %s" $key $remedy) -}}
{{- end -}}
{{- end -}}
{{- range .Values.extraFlags -}}
{{- $flag := splitList "=" . | first -}}
{{- $value := splitList "=" . | last -}}
{{- if or (and (eq $flag "--admin-port") (ne $value "8080")) (and (eq $flag "--admin-address") (not (has $value (concat $everywhere (list "")))) (not (hasPrefix "$(" $value))) (and (eq $flag "--admin-tls-cert") (not $alsoPlain)) -}}
{{- fail (printf "%s in extraFlags %s" $flag $remedy) -}}
{{- end -}}
{{- end -}}
{{- end }}
