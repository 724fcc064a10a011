{{/* The configuration is an annotation of the pod, so a pod of an older revision keeps its own when it is replaced. */}}
{{- define "gopherwood.zooCfg" -}}
dataDir=/data
{{- if and (dig "log" "enabled" false .Values.persistence) (ne (dig "log" "move" "" .Values.persistence) "to-data-volume") }}
dataLogDir=/datalog
{{- end }}
clientPort=2181
quorumListenOnAllIPs=true
# A single server is an ensemble of one, so that others can join it.
standaloneEnabled=false
{{- if .Values.tls.quorum.enabled }}
# A new server is not in the others' lists yet. They verify it by the name of its address in the cluster's DNS.
ssl.quorum.allowReverseDnsLookup=true
{{- end }}
{{- range $key, $value := .Values.config }}
{{ $key }}={{ if kindIs "float64" $value }}{{ toJson $value }}{{ else }}{{ $value }}{{ end }}
{{- end }}
{{ end }}

{{/* The volumes that gopherwood serve reads. With --reuse-values, newer keys may be missing. */}}
{{- define "gopherwood.configVolumes" -}}
- name: config
  downwardAPI:
    items:
      - path: zoo.cfg
        fieldRef:
          fieldPath: metadata.annotations['gopherwood/zoo.cfg']
{{- range $part := list "client" "quorum" }}
{{- $tls := index $.Values.tls $part }}
{{- if $tls.enabled }}
- name: tls-{{ $part }}
  {{- include "gopherwood.tlsSource" (dict "secret" $tls.existingSecret "caConfigMap" (get $tls "caConfigMap")) | nindent 2 }}
{{- end }}
{{- end }}
{{- with get .Values "extraVolumes" }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "gopherwood.configMounts" -}}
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
{{- with get .Values "extraVolumeMounts" }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "gopherwood.env" -}}
- name: POD_NAMESPACE
  valueFrom:
    fieldRef:
      fieldPath: metadata.namespace
- name: GOPHERWOOD_ADMIN # default for gopherwood cluster under kubectl exec
  value: {{ include "gopherwood.admin" . }}
{{- with .Values.extraEnvVars }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* What gopherwood serve is told. Kubernetes puts the variables in. */}}
{{- define "gopherwood.args" -}}
- --config=/etc/gopherwood/zoo.cfg
- --id=$(POD_INDEX)
- --peers={{ include "gopherwood.peers" . }}
{{- with .Values.tls.client }}
{{- if .enabled }}
- --secure-client-port={{ .port }}
- --tls-cert=/etc/gopherwood-tls/client/tls.crt
- --tls-key=/etc/gopherwood-tls/client/tls.key
- --tls-client-auth={{ .auth }}
{{- if ne .auth "none" }}
- --tls-ca=/etc/gopherwood-tls/client/ca.crt
{{- end }}
{{- end }}
{{- end }}
{{- if .Values.tls.quorum.enabled }}
- --peer-tls-cert=/etc/gopherwood-tls/quorum/tls.crt
- --peer-tls-key=/etc/gopherwood-tls/quorum/tls.key
- --peer-tls-ca=/etc/gopherwood-tls/quorum/ca.crt
{{- end }}
{{- with .Values.extraFlags }}
{{ toYaml . }}
{{- end }}
{{- end }}
