{{/* What the schema can't say. */}}
{{- define "ark.check" -}}
{{- $servers := int .Values.replicaCount -}}
{{- if gt (int .Values.metadataServers) $servers -}}
{{- fail (printf "replicaCount must be at least metadataServers, which is %d. To install a single server, set metadataServers=1 and initialCopies=1" (int .Values.metadataServers)) -}}
{{- end -}}
{{- if and .Release.IsInstall (gt (int .Values.initialCopies) $servers) -}}
{{- fail "initialCopies exceeds replicaCount, and each replica needs a server of its own; change one of them" -}}
{{- end -}}
{{- range .Values.extraFlags -}}
{{- $flag := splitList "=" . | first -}}
{{- if regexMatch "^--(id|masters|address|listen|cluster-name|data-dir|disk|rack|wait-for|copies|admin-.*|tls-.*|dry-run|help)$" $flag -}}
{{- fail (printf "%s in extraFlags is the chart's own to set; remove it, and see values.yaml" $flag) -}}
{{- end -}}
{{- end -}}
{{- range .Values.extraEnvVars -}}
{{- if has .name (list "POD_INDEX" "POD_NAMESPACE" "NODE_NAME") -}}
{{- fail (printf "%s in extraEnvVars is the chart's own to set; choose another name" .name) -}}
{{- end -}}
{{- end -}}
{{- include "ark.checkTLS" . -}}
{{- include "ark.checkMemory" . -}}
{{- include "gopherwood.checkPodLabels" . -}}
{{- include "ark.checkClaims" . -}}
{{- include "ark.checkLive" . -}}
{{- include "gopherwood.checkName" . -}}
{{- end }}

{{- define "ark.checkTLS" -}}
{{- with .Values.tls -}}
{{- if and .enabled (not (and .serverSecret .clientSecret)) -}}
{{- fail "tls.enabled needs tls.serverSecret and tls.clientSecret, the names of secrets with tls.crt, tls.key and ca.crt" -}}
{{- else if and .enabled $.Values.metrics.serviceMonitor.enabled (not .monitoringSecret) -}}
{{- fail "with TLS, Prometheus needs a certificate; set tls.monitoringSecret to a secret with the role reader" -}}
{{- else if and (not .enabled) (or .serverSecret .clientSecret .monitoringSecret (get . "caConfigMap")) -}}
{{- fail "tls has secrets, but they have no effect; set tls.enabled=true, or reset them" -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* A quantity in MiB, or 0 if it is empty. */}}
{{- define "ark.mebibytes" -}}
{{- $text := toString . | trimSuffix "B" -}}
{{- $unit := regexFind "[kKMGTPE]i?$" $text -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- divf (mulf (trimSuffix $unit $text | float64) (get $units $unit | default 0)) 1048576 | int -}}
{{- end }}

{{- define "ark.checkMemory" -}}
{{- $limit := include "ark.mebibytes" (dig "limits" "memory" "" (toYaml .Values.resources | fromYaml)) | int -}}
{{- $least := add 256 (mul 128 .Values.persistence.disks.count) | int -}}
{{- if and $limit (lt $limit $least) -}}
{{- fail (printf "a server with %d disks needs more memory; set resources.limits.memory to at least %dMi" (int .Values.persistence.disks.count) $least) -}}
{{- end -}}
{{- $limit = include "ark.mebibytes" (dig "limits" "memory" "" (toYaml .Values.mount.resources | fromYaml)) | int -}}
{{- $least = add 256 (include "ark.mebibytes" .Values.mount.memory) | int -}}
{{- if and $limit (lt $limit $least) -}}
{{- fail (printf "set mount.resources.limits.memory to at least %dMi, or lower mount.memory" $least) -}}
{{- end -}}
{{- end }}

{{/* The values that are recorded on each metadata volume. Kubernetes refuses to change them in a StatefulSet. */}}
{{- define "ark.fixedValues" -}}
gopherwood/metadataServers: {{ int .Values.metadataServers | quote }}
gopherwood/persistence.disks.count: {{ int .Values.persistence.disks.count | quote }}
{{- end }}

{{/* Volumes outlive a release, and a later one must use all of them. */}}
{{- define "ark.checkClaims" -}}
{{- range $claim := include "ark.claims" . | fromJsonArray -}}
{{- range $key, $value := include "ark.fixedValues" $ | fromYaml -}}
{{- $was := get $claim.annotations $key | default $value -}}
{{- if ne $was $value -}}
{{- fail (printf "%s is %s on the existing volumes, and cannot be changed; restore it. To grow, raise replicaCount" (base $key) $was) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $last := include "ark.lastClaim" . | int -}}
{{- if and .Release.IsInstall (gt $last (int .Values.replicaCount)) -}}
{{- fail (printf "the volumes of %d servers exist, and may hold data; set replicaCount=%d, or delete the claims of servers that were removed" $last $last) -}}
{{- end -}}
{{- end }}

{{/* The changes that a rollout cannot make. */}}
{{- define "ark.checkLive" -}}
{{- with get (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "gopherwood.fullname" .)) "spec" -}}
{{- $hasTLS := has "--tls-ca=/etc/ark-tls/server/ca.crt" (first .template.spec.containers).args -}}
{{- if and (ne $hasTLS $.Values.tls.enabled) (eq $.Values.updateStrategy "RollingUpdate") -}}
{{- fail (printf "tls.enabled is %t on the servers, and those with and without TLS cannot communicate; keep the release's values with --reset-then-reuse-values, or see docs/ark/kubernetes.md#tls" $hasTLS) -}}
{{- end -}}
{{- range .volumeClaimTemplates -}}
{{- $kind := eq .metadata.name "data" | ternary "metadata" "disks" -}}
{{- $was := .spec.resources.requests.storage -}}
{{- if ne (include "ark.mebibytes" $was) (include "ark.mebibytes" (get $.Values.persistence $kind).size) -}}
{{- fail (printf "persistence.%s.size is %s in the StatefulSet; to expand the volumes, see docs/ark/kubernetes.md#storage" $kind $was) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
