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
