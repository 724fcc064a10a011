{{/* The name of a server for all namespaces. Takes root and server. Kubernetes puts the pod's own namespace in. */}}
{{- define "ark.host" -}}
{{- $name := include "gopherwood.fullname" .root -}}
{{ $name }}-{{ .server }}.{{ $name }}-headless.$(POD_NAMESPACE).svc
{{- end }}

{{/* The metadata servers. Takes root, and a format with the server as %[1]d and its host as %[2]s. */}}
{{- define "ark.metadataServers" -}}
{{- range $n := untilStep 1 (add1 .root.Values.metadataServers | int) 1 -}}
{{- if gt $n 1 }},{{ end }}{{ printf $.format $n (include "ark.host" (dict "root" $.root "server" $n)) }}
{{- end -}}
{{- end }}

{{- define "ark.mountSelector" -}}
app.kubernetes.io/name: {{ include "gopherwood.name" . }}-mount
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/*
The image and priorityClassName of the mounts, as JSON, and whether that image is kept from before the upgrade.
Helm 4 and Flux wait until all pods of a DaemonSet have its template, even with OnDelete, so a new version of the servers
must leave that template alone. Where lookup finds nothing it changes, which restarts no pod; Argo CD does not wait.
*/}}
{{- define "ark.mountVersion" -}}
{{- $mount := .Values.mount -}}
{{- $repository := print .Values.image.repository ":" -}}
{{- $version := dict "image" (include "gopherwood.image" .) "priorityClassName" (get $mount "priorityClassName") "kept" false -}}
{{- $live := lookup "apps/v1" "DaemonSet" .Release.Namespace (print (include "gopherwood.fullname" .) "-mount") -}}
{{- if get $mount "imageTag" -}}
{{- $_ := set $version "image" (print $repository $mount.imageTag) -}}
{{- else if and (eq $mount.updateStrategy "OnDelete") (dig "status" "numberReady" 0 $live) -}}
{{- $pod := $live.spec.template.spec -}}
{{- $image := (first $pod.containers).image -}}
{{- if and (hasPrefix $repository $image) (ne $image $version.image) -}}
{{- $_ := set (set $version "image" $image) "kept" true -}}
{{- /* Mounts of 0.5.0 have no class, and get the default one together with their next image. */ -}}
{{- if and (not (get $pod "priorityClassName")) (eq (get $mount "priorityClassName") "system-node-critical") -}}
{{- $_ = set $version "priorityClassName" "" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $version -}}
{{- end }}

{{/* The variables with which the commands need no flags. Takes root, and the role whose secret is mounted. */}}
{{- define "ark.env" -}}
{{- $tls := .root.Values.tls.enabled -}}
{{- $admin := print (ternary "https://" "" $tls) "%[2]s:7402" -}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- name: GOPHERWOOD_ARK
  value: {{ include "ark.metadataServers" (dict "root" .root "format" "%[2]s:7400") }}
- name: GOPHERWOOD_ADMIN
  value: {{ include "ark.metadataServers" (dict "root" .root "format" $admin) }}
{{- if $tls }}
{{- range $prefix := list "GOPHERWOOD_ARK_TLS" "GOPHERWOOD_TLS" }}
{{- range $part, $file := dict "CERT" "tls.crt" "KEY" "tls.key" "CA" "ca.crt" }}
- {name: {{ $prefix }}_{{ $part }}, value: /etc/ark-tls/{{ $.role }}/{{ $file }}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The volume of a role's secret, and its mount. Both take root and role, and are empty without TLS. */}}
{{- define "ark.secretVolume" -}}
{{- $tls := .root.Values.tls -}}
{{- if $tls.enabled -}}
{{- $source := dict "secret" (get $tls (print .role "Secret")) "caConfigMap" (get $tls "caConfigMap") -}}
- name: tls-{{ .role }}
  {{- include "gopherwood.tlsSource" $source | nindent 2 }}
{{- end -}}
{{- end }}

{{- define "ark.secretMount" -}}
{{- if .root.Values.tls.enabled -}}
- {name: tls-{{ .role }}, mountPath: /etc/ark-tls/{{ .role }}, readOnly: true}
{{- end -}}
{{- end }}

{{/* The annotations for Prometheus without the operator. Takes root and port. */}}
{{- define "ark.scrape" -}}
{{- with .root.Values -}}
{{- if and .metrics.annotations (not .metrics.serviceMonitor.enabled) (not .tls.enabled) -}}
prometheus.io/scrape: "true"
prometheus.io/port: {{ quote $.port }}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Not empty if the failure domain has to be read from the node's labels. */}}
{{- define "ark.readsNodes" -}}
{{- if ne .Values.failureDomain "kubernetes.io/hostname" }}true{{ end }}
{{- end }}

{{/* The servers' claims in the cluster, as a JSON list with the server and the annotations of each metadata volume. */}}
{{- define "ark.claims" -}}
{{- $prefix := printf "data-%s-" (include "gopherwood.fullname" .) -}}
{{- $all := list -}}
{{- range dig "items" list (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") -}}
{{- $server := trimPrefix $prefix .metadata.name -}}
{{- if and (regexMatch "^[0-9]+$" $server) (hasPrefix $prefix .metadata.name) (not (get .metadata "deletionTimestamp")) -}}
{{- $all = append $all (dict "server" (atoi $server) "annotations" (dig "annotations" dict .metadata)) -}}
{{- end -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}

{{/* The highest server that has a claim; 0 if there is none. */}}
{{- define "ark.lastClaim" -}}
{{- $last := 0 -}}
{{- range include "ark.claims" . | fromJsonArray }}{{ $last = max $last (int .server) }}{{ end -}}
{{- $last -}}
{{- end }}
