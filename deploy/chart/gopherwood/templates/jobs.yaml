{{- $name := include "gopherwood.fullname" . }}
{{- if include "gopherwood.checksUpgrades" . }}
{{- /*
Silence is a refusal only if servers are known to be ready, under a network policy that admits this job. A rollback runs the job
that was rendered with its target revision, which cannot know that.
*/}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $mustAnswer := and (dig "status" "readyReplicas" 0 $live) (dig "metadata" "annotations" "gopherwood/upgrade-check" "" $live) }}
---
{{ include "gopherwood.checkJob" (dict "root" . "name" (print $name "-check") "command" "upgrade" "mustAnswer" $mustAnswer) }}
---
{{ include "gopherwood.checkJob" (dict "root" . "name" (print $name "-rollback") "command" "rollback" "mustAnswer" false) }}
{{- end }}
---
{{ include "gopherwood.job" (dict "root" . "name" (print $name "-test") "hook" "test") }}
      {{- $path := "/$(POD_NAME)" }}
      {{- $server := printf "--server=%s:%d" $name (int .Values.service.ports.client) }}
      initContainers:
        - name: write
          command: [gopherwood, create, {{ quote $path }}, written by helm test, {{ quote $server }}]
          {{- include "gopherwood.jobContainer" . | nindent 10 }}
        - name: read
          command: [gopherwood, get, {{ quote $path }}, --sync, {{ quote $server }}]
          {{- include "gopherwood.jobContainer" . | nindent 10 }}
      containers:
        - name: delete
          command: [gopherwood, delete, {{ quote $path }}, {{ quote $server }}]
          {{- include "gopherwood.jobContainer" . | nindent 10 }}
