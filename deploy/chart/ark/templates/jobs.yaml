{{- $name := include "gopherwood.fullname" . }}
{{- if include "gopherwood.checksUpgrades" . }}
{{- /*
An upgrade that stops no server, such as one that adds the spare for self-healing, needs no healthy cluster. Silence is a
refusal if servers are known to be ready, or to leave. A rollback runs the job that was rendered with its target revision,
which cannot know any of that. If lookup finds nothing, the job decides when it runs: the ConfigMap below still describes
the previous revision then.
*/}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $shrinks := gt (dig "spec" "replicas" (include "ark.lastClaim" .) $live | int) (int .Values.replicaCount) }}
{{- $template := include "ark.podTemplate" . | sha256sum }}
{{- $changed := ne (dig "metadata" "annotations" "gopherwood/pod-template" "" $live) $template }}
{{- $stops := or $shrinks (not $live) (and $changed (eq .Values.updateStrategy "RollingUpdate")) }}
{{- $mustAnswer := or $shrinks (dig "status" "readyReplicas" 0 $live) }}
{{- $compares := not (or $live $shrinks) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-applied
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
data:
  APPLIED_REPLICAS: {{ int .Values.replicaCount | quote }}
  APPLIED_TEMPLATE: {{ quote $template }}
---
{{ include "ark.checkJob" (dict "root" . "name" (print $name "-check") "command" "upgrade" "stopsServers" $stops "mustAnswer" $mustAnswer "compares" $compares) }}
---
{{ include "ark.checkJob" (dict "root" . "name" (print $name "-rollback") "command" "rollback" "stopsServers" true "mustAnswer" false "compares" false) }}
{{- end }}
---
{{- $client := dict "root" . "role" "client" }}
{{- $mount := .Values.mount }}
{{- $nodes := ternary $mount .Values $mount.enabled }}
{{ include "gopherwood.hook" (dict "root" . "name" (print $name "-test") "hook" "test" "annotations" dict "nodes" $nodes) }}
      volumes:
        {{- include "ark.secretVolume" $client | nindent 8 }}
        {{- if $mount.enabled }}
        - name: ark
          persistentVolumeClaim: {claimName: {{ quote $name }}}
        {{- end }}
      containers:
        - name: test
          command:
            - bash
            - -exo
            - pipefail
            - -c
            - |
              gopherwood ark status --check
              {{- if $mount.enabled }}
              test -S /ark/run/ark.sock
              ls /ark/fs >/dev/null
              {{- end }}
              {{- if not $mount.readOnly }}
              file=/.$HOSTNAME sum=$(seq 1000000 | sha256sum)
              seq 1000000 | gopherwood ark put - "$file"
              trap 'gopherwood ark rm "$file"' EXIT
              gopherwood ark cat "$file" | sha256sum | grep -Fx "$sum"
              {{- if $mount.enabled }}
              sha256sum <"/ark/fs$file" | grep -Fx "$sum"
              {{- end }}
              {{- end }}
          {{- include "ark.jobContainer" $client | nindent 10 }}
            {{- if $mount.enabled }}
            - {name: ark, mountPath: /ark, mountPropagation: HostToContainer}
            {{- end }}
