{{/* A hook's container, apart from its name, its command and further mounts. Takes root and role. */}}
{{- define "ark.jobContainer" -}}
image: {{ include "gopherwood.image" .root }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
env:
  - {name: POD_INDEX, value: {{ int .root.Values.replicaCount | quote }}}
  {{- include "ark.env" . | nindent 2 }}
  {{- if eq .role "server" }}{{ with .root.Values.extraEnvVars }}{{ toYaml . | nindent 2 }}{{ end }}{{ end }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: 500m, memory: 256Mi}
securityContext: {{- toYaml .root.Values.containerSecurityContext | nindent 2 }}
volumeMounts: {{- include "ark.secretMount" . | nindent 2 }}
{{- end }}

{{/* The check before "helm upgrade" or "helm rollback". Takes root, name, command, stopsServers, mustAnswer, and
compares: whether the job itself has to find out if servers stop. */}}
{{- define "ark.checkJob" -}}
{{- $server := dict "root" .root "role" "server" -}}
{{- $client := dict "root" .root "role" "client" -}}
{{ include "gopherwood.hook" (dict "root" .root "name" .name "hook" (print "pre-" .command) "annotations" dict "nodes" .root.Values) }}
      volumes:
        {{- include "ark.secretVolume" $server | nindent 8 }}
        {{- include "ark.secretVolume" $client | nindent 8 }}
      containers:
        - name: configuration
          command: [gopherwood, ark, serve, --dry-run]
          args: {{- include "ark.args" .root | nindent 12 }}
          {{- include "ark.jobContainer" $server | nindent 10 }}
            {{- include "ark.secretMount" $client | nindent 12 }}{{/* so that it has to exist */}}
        {{- if .stopsServers }}
        - name: check
          {{- if .compares }}
          envFrom: [{configMapRef: {name: {{ include "gopherwood.fullname" .root }}-applied, optional: true}}]
          command:
            - sh
            - -c
            - |
              if [ "${APPLIED_REPLICAS:-0}" -gt {{ int .root.Values.replicaCount }} ]; then
                exec gopherwood cluster check-restart "$@"
              fi
              {{- if eq .root.Values.updateStrategy "OnDelete" }}
              if [ -n "$APPLIED_TEMPLATE" ]; then
              {{- else }}
              if [ "$APPLIED_TEMPLATE" = {{ include "ark.podTemplate" .root | sha256sum }} ]; then
              {{- end }}
                exec echo "no server stops"
              fi
              exec gopherwood cluster check-restart "$@" --allow-absent
            - sh
          {{- else }}
          command: [gopherwood, cluster, check-restart]
          {{- end }}
          args:
            - --keep={{ seq (int .root.Values.replicaCount) | replace " " "," }}
            - --descending
            - --timeout=45s # longer than DNS caches keep the address of a replaced pod
            - --override-hint=to proceed anyway, use helm {{ .command }} --no-hooks
            {{- if not (or .mustAnswer .compares) }}
            - --allow-absent
            {{- end }}
          {{- include "ark.jobContainer" $client | nindent 10 }}
        {{- end }}
{{- end }}
