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

{{/* The check before "helm upgrade" or "helm rollback". Takes root, name, command, stopsServers and mustAnswer. */}}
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
          command: [gopherwood, cluster, check-restart]
          args:
            - --keep={{ seq (int .root.Values.replicaCount) | replace " " "," }}
            - --descending
            - --timeout=45s # longer than DNS caches keep the address of a replaced pod
            - --override-hint=to proceed anyway, use helm {{ .command }} --no-hooks
            {{- if not .mustAnswer }}
            - --allow-absent
            {{- end }}
          {{- include "ark.jobContainer" $client | nindent 10 }}
        {{- end }}
{{- end }}
