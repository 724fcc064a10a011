{{- $servers := dict "port" "admin" }}
{{- if .Values.tls.enabled }}
{{- $secret := .Values.tls.monitoringSecret }}
{{- $host := include "ark.host" (dict "root" . "server" 1) | replace "$(POD_NAMESPACE)" .Release.Namespace }}
{{- $tls := dict "serverName" $host "keySecret" (dict "name" $secret "key" "tls.key") }}
{{- $_ := set $tls "cert" (dict "secret" (dict "name" $secret "key" "tls.crt")) }}
{{- $_ = set $tls "ca" (dict "secret" (dict "name" $secret "key" "ca.crt")) }}
{{- with get .Values.tls "caConfigMap" }}
{{- $_ = set $tls "ca" (dict "configMap" (dict "name" . "key" "ca.crt")) }}
{{- end }}
{{- $servers = dict "port" "admin" "scheme" "https" "tlsConfig" $tls }}
{{- end }}
{{- $endpoints := list $servers (dict "port" "metrics") }}
{{ include "gopherwood.monitoring" (dict "root" . "endpoints" $endpoints "dashboard" "ark.json") }}
