{{/* What the schema can't say. */}}
{{- define "gopherwood.check" -}}
{{- range $part := list "client" "quorum" -}}
{{- $tls := index $.Values.tls $part -}}
{{- if and $tls.enabled (not $tls.existingSecret) -}}
{{- fail (printf "tls.%s.enabled needs tls.%s.existingSecret, the name of a secret with tls.crt, tls.key and ca.crt" $part $part) -}}
{{- end -}}
{{- if and (not $tls.enabled) (or $tls.existingSecret (get $tls "caConfigMap") (ne (dig "auth" "none" $tls) "none") (ne (dig "port" 2281 $tls | int) 2281)) -}}
{{- fail (printf "tls.%s has settings, but they have no effect; set tls.%s.enabled=true, or reset them" $part $part) -}}
{{- end -}}
{{- end -}}
{{- $log := get .Values.persistence "log" | default dict -}}
{{- if and (get $log "enabled") (not .Values.persistence.enabled) -}}
{{- fail "persistence.log.enabled needs persistence.enabled: a log is of no use without its data directory" -}}
{{- end -}}
{{- if and (not (get $log "enabled")) (or (get $log "move") (get $log "storageClass")) -}}
{{- fail "persistence.log has settings, but they have no effect; set persistence.log.enabled=true, or reset them" -}}
{{- end -}}
{{- if hasKey .Values.config "dataLogDir" -}}
{{- fail "config.dataLogDir is the chart's own to set; use persistence.log.enabled" -}}
{{- end -}}
{{- range $key, $_ := .Values.config -}}
{{- if or (hasPrefix "server." $key) (has $key (list "dataDir" "clientPort" "secureClientPort" "admin.serverPort" "admin.enableServer" "quorumListenOnAllIPs" "standaloneEnabled")) -}}
{{- fail (printf "config.%s is the chart's own to set; remove it" $key) -}}
{{- end -}}
{{- end -}}
{{- if not (has (index .Values.config "clientPortAddress" | default "0.0.0.0") (list "0.0.0.0" "::" "[::]")) -}}
{{- fail "config.clientPortAddress would keep clients from the pods; remove it, and restrict access with networkPolicy" -}}
{{- end -}}
{{- if and .Values.tls.client.enabled (has (int .Values.tls.client.port) (list 2181 2888 3888 8080 (int .Values.service.ports.client))) -}}
{{- fail "tls.client.port is one of the chart's other ports; choose another, such as 2281" -}}
{{- end -}}
{{- range .Values.extraFlags -}}
{{- if or (regexMatch "^--(dry-run|help)(=true)?$" .) (and (hasPrefix "--client-port=" .) (ne . "--client-port=2181")) -}}
{{- fail (printf "%s in extraFlags would keep the pods from serving clients; remove it" .) -}}
{{- end -}}
{{- end -}}
{{- include "gopherwood.checkProbes" . -}}
{{- include "gopherwood.checkCollisions" . -}}
{{- include "gopherwood.checkName" . -}}
{{- end }}

{{/* What the chart or Kubernetes sets on the pods must not be replaced. */}}
{{- define "gopherwood.checkCollisions" -}}
{{- include "gopherwood.checkPodLabels" . -}}
{{- if hasKey .Values.podAnnotations "gopherwood/zoo.cfg" -}}
{{- fail "podAnnotations.gopherwood/zoo.cfg is the chart's own to set; use config" -}}
{{- end -}}
{{- range .Values.extraEnvVars -}}
{{- if eq .name "POD_INDEX" -}}
{{- fail "POD_INDEX in extraEnvVars is the server ID, which the chart sets; choose another name" -}}
{{- end -}}
{{- end -}}
{{- $volumes := list -}}
{{- range get .Values "extraVolumes" | default list -}}
{{- if has .name (concat $volumes (list "data" "config" "name-record" "tls-client" "tls-quorum") (ternary (list "datalog") list (dig "log" "enabled" false $.Values.persistence))) -}}
{{- fail (printf "the name %s in extraVolumes is taken; choose another" .name) -}}
{{- end -}}
{{- $volumes = append $volumes .name -}}
{{- end -}}
{{- range get .Values "extraVolumeMounts" | default list -}}
{{- if not (has .name $volumes) -}}
{{- fail (printf "extraVolumeMounts names the volume %s; add it to extraVolumes" .name) -}}
{{- end -}}
{{- if regexMatch "^/((data|etc/name-record|etc/gopherwood|etc/gopherwood-tls/(client|quorum))(/.*)?|tmp)?$" (clean .mountPath) | or (and (dig "log" "enabled" false $.Values.persistence) (regexMatch "^/datalog(/.*)?$" (clean .mountPath))) -}}
{{- fail (printf "%s in extraVolumeMounts is in one of the chart's volumes; choose another, such as /etc/gopherwood-extra" .mountPath) -}}
{{- end -}}
{{- end -}}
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
