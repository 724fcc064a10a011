{{/* A Helm hook, up to its containers. Takes root, name and hook. */}}
{{- define "gopherwood.job" -}}
{{- $annotations := dict "gopherwood/zoo.cfg" (include "gopherwood.zooCfg" .root) -}}
{{ include "gopherwood.hook" (dict "root" .root "name" .name "hook" .hook "annotations" $annotations "nodes" .root.Values) }}
      volumes: {{- include "gopherwood.configVolumes" .root | nindent 8 }}
{{- end }}

{{/* A hook's container, apart from its name and command. It has the variables and the files of server 0, but not its data. */}}
{{- define "gopherwood.jobContainer" -}}
image: {{ include "gopherwood.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  - name: POD_INDEX
    value: "0"
  - name: POD_NAME
    valueFrom:
      fieldRef:
        fieldPath: metadata.name
  {{- include "gopherwood.env" . | nindent 2 }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: 500m, memory: 128Mi}
securityContext: {{- toYaml .Values.containerSecurityContext | nindent 2 }}
volumeMounts: {{- include "gopherwood.configMounts" . | nindent 2 }}
{{- end }}

{{/* The check before "helm upgrade" or "helm rollback". Takes root, name, command and mustAnswer. */}}
{{- define "gopherwood.checkJob" -}}
{{ include "gopherwood.job" (dict "root" .root "name" .name "hook" (print "pre-" .command)) }}
      containers:
        - name: check
          command: [gopherwood, cluster, check-restart]
          args:
            - --admin={{ include "gopherwood.admin" .root }}
            - --keep={{ until (int .root.Values.replicaCount) | join "," }}
            - --timeout=45s # longer than DNS caches keep the address of a replaced pod
            - --override-hint=to proceed anyway, use helm {{ .command }} --no-hooks
            - --descending
            {{- if not .mustAnswer }}
            - --allow-absent
            {{- end }}
          {{- include "gopherwood.jobContainer" .root | nindent 10 }}
        - name: configuration
          command: [gopherwood, serve, --dry-run]
          args: {{- include "gopherwood.args" .root | nindent 12 }}
          {{- include "gopherwood.jobContainer" .root | nindent 10 }}
{{- end }}
