{{- include "ark.check" . }}
{{- $name := include "gopherwood.fullname" . }}
{{- $template := include "ark.podTemplate" . }}
# One StatefulSet has all servers, because two would each restart one at the same time.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- include "gopherwood.labels" . | nindent 4 }}
  annotations:
    gopherwood/pod-template: {{ sha256sum $template | quote }} # tells the next upgrade whether it restarts the pods
    gopherwood/servers-update: {{ .Values.updateStrategy }} # for the admission policy
spec:
  replicas: {{ .Values.replicaCount }}
  ordinals: {start: 1} # the pod's number is the server ID
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel # no server is ready without a quorum
  updateStrategy: # without rollingUpdate: its default, partition 0, would recreate every deleted pod from a bad revision
    type: {{ .Values.updateStrategy }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "gopherwood.selector" . | nindent 6 }}
  template: {{- $template | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations: {{- include "ark.fixedValues" . | nindent 10 }}
      spec: {{- include "ark.claimSpec" .Values.persistence.metadata | nindent 8 }}
    {{- range until (int .Values.persistence.disks.count) }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: disk{{ . }}}
      spec: {{- include "ark.claimSpec" $.Values.persistence.disks | nindent 8 }}
    {{- end }}
