{{- if .Values.mount.enabled }}
{{- $name := include "gopherwood.fullname" . }}
{{- $mount := .Values.mount }}
{{- $client := dict "root" . "role" "client" }}
{{- $version := include "ark.mountVersion" . | fromJson }}
{{- $parent := printf "%s/%s" $mount.hostPath .Release.Namespace }}
{{- range dig "spec" "template" "spec" "volumes" list (lookup "apps/v1" "DaemonSet" .Release.Namespace (print $name "-mount")) }}
{{- if and (eq .name "volumes") (ne .hostPath.path $parent) }}
{{- fail (printf "running pods use the mounts below %s; restore mount.hostPath" (dir .hostPath.path)) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}-mount
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  annotations:
    gopherwood/servers-update: {{ .Values.updateStrategy }} # for the admission policy
spec:
  updateStrategy: {type: {{ $mount.updateStrategy }}}
  selector:
    matchLabels: {{- include "ark.mountSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "ark.mountSelector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with include "ark.scrape" (dict "root" . "port" 9409) }}
      annotations: {{- nindent 8 . }}
      {{- end }}
    spec:
      hostPID: true # the mount sees its callers' signals, and names them in the trash
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120 # to write back
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" }}
      {{- with get $mount $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with $version.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      containers:
        - name: mount
          image: {{ $version.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [gopherwood, ark, mount, --for-containers, /volumes/{{ $name }}]
          args:
            - --memory={{ $mount.memory }}
            - --cache-timeout={{ $mount.cacheTimeout }}
            - --read-only={{ $mount.readOnly }}
            - --metrics-address=:9409
          env: {{- include "ark.env" $client | nindent 12 }}
          ports:
            - {name: metrics, containerPort: 9409}
          readinessProbe: # it has reached the servers, and FUSE responds
            exec:
              command:
                - bash
                - -c
                - >-
                  curl -s --noproxy '*' 127.0.0.1:9409/metrics | grep -x 'ark_mount_connected 1' &&
                  stat -f -c %T /volumes/{{ $name }}/fs | grep fuse &&
                  test -S /volumes/{{ $name }}/run/ark.sock
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $mount.resources | nindent 12 }}
          securityContext: {privileged: true, runAsUser: 0, readOnlyRootFilesystem: true}
          volumeMounts:
            - {name: volumes, mountPath: /volumes, mountPropagation: Bidirectional}
            {{- include "ark.secretMount" $client | nindent 12 }}
      volumes:
        - name: volumes
          hostPath: {path: {{ $parent }}, type: DirectoryOrCreate}
        {{- include "ark.secretVolume" $client | nindent 8 }}
{{- if hasPrefix "system-" (get $mount "priorityClassName") }}
---
# Some clusters, such as GKE's, admit pods of a system class only in a namespace that has a quota for it.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ $name }}-mount
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
spec:
  hard: {pods: 1M}
  scopeSelector:
    matchExpressions: [{scopeName: PriorityClass, operator: In, values: [{{ $mount.priorityClassName }}]}]
{{- end }}
{{- range $namespace := append (get $mount "namespaces" | default list) .Release.Namespace | uniq }}
{{- range $mode := list "ReadWriteMany" "ReadOnlyMany" }}
{{- $claimName := print $name (ternary "-read-only" "" (eq $mode "ReadOnlyMany")) }}
{{- $directory := ternary "/read-only" "" (eq $mode "ReadOnlyMany") }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace $claimName }}
{{- if dig "metadata" "deletionTimestamp" "" $claim }}
{{- fail (printf "the claim %s in %s is being deleted; stop the pods that use it, and repeat the command" $claimName $namespace) }}
{{- end }}
{{- /* A volume cannot be bound again, so a claim that was deleted with its namespace gets a new one. */}}
{{- $volume := printf "ark.%s.%s.%s" $.Release.Namespace $claimName $namespace }}
{{- if hasPrefix $volume (dig "spec" "volumeName" "" $claim) }}
{{- $volume = $claim.spec.volumeName }}
{{- else if lookup "v1" "PersistentVolume" "" $volume }}
{{- $volume = printf "%s.%d" $volume $.Release.Revision }}
{{- end }}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: {{ $volume }}
  labels: {{- include "gopherwood.labels" $ | nindent 4 }}
spec:
  accessModes: [{{ $mode }}]
  capacity: {storage: 1Gi} # required, and no limit
  storageClassName: ""
  persistentVolumeReclaimPolicy: Retain
  claimRef: {namespace: {{ quote $namespace }}, name: {{ quote $claimName }}}
  # A pod waits until the node's mount has made this directory. A local volume would be chowned for each fsGroup.
  hostPath: {path: {{ $parent }}/{{ $name }}{{ $directory }}, type: Directory}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ quote $claimName }}
  namespace: {{ quote $namespace }}
  labels: {{- include "gopherwood.labels" $ | nindent 4 }}
spec:
  accessModes: [{{ $mode }}]
  resources: {requests: {storage: 1Gi}}
  storageClassName: ""
  volumeName: {{ $volume }}
{{- end }}
{{- end }}
{{- end }}
