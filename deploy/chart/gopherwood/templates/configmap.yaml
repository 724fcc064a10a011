{{- include "gopherwood.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gopherwood.fullname" . }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
data:
  zoo.cfg: |
    dataDir=/data
    clientPort=2181
    quorumListenOnAllIPs=true
    # A server alone is an ensemble of one, so that others can join it.
    standaloneEnabled=false
    {{- if .Values.tls.quorum.enabled }}
    # How the others know a new server, which is not in their lists yet: its address has a name in the cluster's DNS.
    ssl.quorum.allowReverseDnsLookup=true
    {{- end }}
    {{- range $key, $value := .Values.config }}
    {{ $key }}={{ if kindIs "float64" $value }}{{ toJson $value }}{{ else }}{{ $value }}{{ end }}
    {{- end }}
